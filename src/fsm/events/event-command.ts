import { format, type LogIndex } from "../../base/index.ts";
import { commandFormat, type CommandOf } from "../command-format.ts";
import type { StoredRowFormat } from "../state/row-format.ts";

const { bytes, record, text } = format;

/** A message to programs that watch: kept for a while, and otherwise without effect. */
const event = {
  /** A UUID. */
  id: text(36),
  name: text(1024),
  payload: bytes(512 * 1024),
  /** For the receivers: regular expressions of the nodes, services and tags that are meant. */
  node: text(4096),
  service: text(4096),
  tag: text(4096),
};
const row = record(event);

export type UserEvent = format.ValueOf<typeof row>;

/** Type bytes 0xa0 to 0xa7 belong to this domain. */
export const eventCommands = commandFormat({ "event-fire": [0xa0, event] });

/** Of cluster version 2. */
export type EventFire = CommandOf<typeof eventCommands>;
export type EventResult = { readonly kind: "event-fired"; readonly index: LogIndex };

export const eventRowFormat: StoredRowFormat<UserEvent> = { section: 25, name: "events", ...row };
