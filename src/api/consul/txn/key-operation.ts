import { hasView } from "../../../app/index.ts";
import { keyText, prefixText } from "../../../base/index.ts";
import { KEY_VERBS, type KeyVerb } from "../../../fsm/index.ts";
import { badRequest, ConsulError } from "../consul-error.ts";
import type { Fields } from "../fields.ts";
import { keyNamed } from "../key-name.ts";
import { checkKeySize } from "../key-size.ts";
import type { Call } from "../route.ts";
import type { RequestedOperation } from "./requested-operation.ts";

const READING: ReadonlySet<KeyVerb> = new Set([
  "get",
  "get-or-empty",
  "get-tree",
  "check-index",
  "check-session",
  "check-not-exists",
]);

/** Reads an operation on a key. Returns an error text if it can only fail. @throws ConsulError */
export function readKeyOperation({ context, request }: Call, fields: Fields): RequestedOperation | string {
  fields.allowOnly("Verb Key Value Flags Index Session");
  const given = fields.text("Verb");
  const verb = KEY_VERBS.find((one) => one === given);
  if (verb === undefined) return `unknown KV verb "${given}"`;
  const spelled = fields.text("Key");
  const isPrefix = verb === "get-tree" || verb === "delete-tree";
  if (spelled === "" && !isPrefix) throw badRequest("Missing key name");
  const key = checkKeySize(keyNamed(context, spelled, isPrefix));
  const name = isPrefix ? prefixText(key) : keyText(key);
  const value = fields.bytes("Value");
  const { valueBytesMax } = context.limits;
  if (value.length > valueBytesMax) {
    throw new ConsulError(413, `Value for key "${name}" is too large (${value.length} > ${valueBytesMax} bytes)`);
  }
  const operation = {
    verb,
    key,
    value,
    flags: fields.uint64("Flags"),
    index: fields.index("Index"),
    session: fields.text("Session"),
  };
  // The result of `get-tree` is filtered by ACLs instead.
  if (verb === "get-tree" && !hasView(request, "complete")) return { operation, permissions: [] };
  const level = READING.has(verb) ? "read" : "write";
  return { operation, permissions: [{ resource: "key", level, name, isPrefix, isRemoval: verb.startsWith("delete") }] };
}

export function isReading(verb: KeyVerb): boolean {
  return READING.has(verb);
}
