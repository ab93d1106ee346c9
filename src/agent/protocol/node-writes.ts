import { format, type LogIndex } from "../../base/index.ts";
import { decodeCommand, type Command } from "../../fsm/index.ts";
import type { Replica } from "../../replica/index.ts";

const { bytes, decode, flag, list, record, text, u32, u53 } = format;

const COMMANDS_MAX = 100_000;

/** What a machine writes about its own services. */
export const nodeWritesFormat = list(
  record({
    /** The secret of whoever registered the service; empty: there was none. */
    token: text(),
    command: bytes(),
  }),
  COMMANDS_MAX,
  u32,
);

export const writtenFormat = record({
  /** Otherwise some of it may not have been written: the same must be sent again. */
  isDone: flag,
  /** A copy of this index knows it. */
  index: u53,
  /** The services that were written, with the index that clients find in them. */
  services: list(record({ id: text(), index: u53 }), COMMANDS_MAX, u32),
  /** Those that are not allowed, by their places. */
  denied: list(record({ at: u32, reason: text() }), COMMANDS_MAX, u32),
  /** Why it is not done, if it stays so until somebody acts; empty: a later attempt may succeed. */
  obstacle: text(),
});

export type Written = format.ValueOf<typeof writtenFormat>;

export const commandsFormat = list(bytes(), COMMANDS_MAX, u32);

/** The index that clients find in this service; 0: there is none. */
export function indexOfService(
  { registry, services }: Pick<Replica["fsm"], "registry" | "services">,
  node: string,
  id: string,
): LogIndex {
  const placed = registry.instanceOn(node, id)?.instance;
  return placed === undefined ? 0 : (services.get(placed.service, placed.instance)?.modifyIndex ?? 0);
}

/** Undefined: the cluster does not know this machine, or not yet. */
export function readServices(answer: Uint8Array): readonly Command[] | undefined {
  return answer.length === 0 ? undefined : decode(commandsFormat, answer).map(decodeCommand);
}
