import { format, type LogIndex } from "../../base/index.ts";
import { decodeCommand, type Command } from "../../fsm/index.ts";
import type { Replica } from "../../replica/index.ts";

const { bytes, decode, flag, list, record, text, u32, u53 } = format;

const COMMANDS_MAX = 100_000;

/** A client agent's writes to its own node. */
export const nodeWritesFormat = list(
  record({
    /** The token that registered the service; empty: none. */
    token: text(),
    command: bytes(),
  }),
  COMMANDS_MAX,
  u32,
);

export type NodeWrite = format.ValueOf<typeof nodeWritesFormat>[number];

export const writtenFormat = record({
  /** False: some writes may not have been applied, and all must be sent again. */
  isDone: flag,
  /** A cache at this index contains the writes. */
  index: u53,
  /** The services that were written, with their modify indexes. */
  services: list(record({ id: text(), index: u53 }), COMMANDS_MAX, u32),
  /** The writes that were denied, by position. */
  denied: list(record({ at: u32, reason: text() }), COMMANDS_MAX, u32),
  /** Why it is not done, if an operator must act; empty: a retry may succeed. */
  obstacle: text(),
});

export type Written = format.ValueOf<typeof writtenFormat>;

export const commandsFormat = list(bytes(), COMMANDS_MAX, u32);

/** The modify index of this service in the native API; 0: it is not registered. */
export function indexOfService(
  { registry, services }: Pick<Replica["fsm"], "registry" | "services">,
  node: string,
  id: string,
): LogIndex {
  const placed = registry.instanceOn(node, id)?.instance;
  return placed === undefined ? 0 : (services.get(placed.service, placed.instance)?.modifyIndex ?? 0);
}

/** Undefined: the machine is not in the catalog, or not yet. */
export function readServices(answer: Uint8Array): readonly Command[] | undefined {
  return answer.length === 0 ? undefined : decode(commandsFormat, answer).map(decodeCommand);
}
