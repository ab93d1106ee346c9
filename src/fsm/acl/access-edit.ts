import { format, MalformedBytes, utf8, type LogIndex } from "../../base/index.ts";
import { commandFormat, type CommandOf } from "../command-format.ts";
import { applyAcl } from "./acl-apply.ts";
import { aclCommands, type AclChange, type AclResult } from "./acl-command.ts";
import type { AclTables } from "./acl-tables.ts";
import { lastBindingIndex } from "./login-apply.ts";
import { liveToken } from "./resolve-token.ts";

const { list, oneOf, record, text, u53 } = format;

/** A row from which the changes follow. `index`: when it last changed; 0: it is not there. */
const seenRow = record({
  table: oneOf(["policies", "tokens", "roles", "methods", "bindings", "bindingsOfMethod"]),
  name: text(),
  index: u53,
});

const change: format.Format<AclChange> = {
  write: (out, command) => aclCommands.write(out, command),
  read: (from) => {
    const command = aclCommands.read(from.u8(), from);
    if (command !== undefined && command.kind !== "acl-index-keep") return command;
    throw new MalformedBytes("An edit of access control holds commands that change tokens or policies");
  },
};

/** Its type byte is in the range of `aclCommands`. */
export const accessEditCommands = commandFormat({
  /** Changes in one entry. Nothing is done if what they follow from has changed. */
  "access-edit": [
    0x5b,
    {
      seen: list(seenRow),
      /** The first that is refused ends them: only the first one may be. */
      changes: list(change, 16),
    },
  ],
});

export type AccessEdit = CommandOf<typeof accessEditCommands>;

export function applyAccessEdit(tables: AclTables, index: LogIndex, { seen, changes }: AccessEdit): AclResult {
  const isSame = seen.every((one) => one.index === indexOf(tables, one));
  if (!isSame) return { kind: "acl-moved" };
  for (const one of changes) {
    const result = applyAcl(tables, index, one);
    if (result.kind !== "acl-changed") return result;
  }
  return { kind: "acl-changed", modifyIndex: index };
}

function indexOf(tables: AclTables, { table, name }: AccessEdit["seen"][number]): LogIndex {
  if (table === "bindingsOfMethod") return lastBindingIndex(tables, name);
  const row = table === "tokens" ? liveToken(tables, utf8(name)) : tables[table].get(utf8(name));
  return row?.modifyIndex ?? 0;
}
