import { format } from "../../base/index.ts";
import { commandFormat, type CommandOf } from "../command-format.ts";

const { sharedBytes, text, u32, where } = format;

/** How long a repetition is recognised, in ms of cluster time. Shorter times are multiples of the step. */
export const ONCE_KEPT = { msMax: 3_600_000, stepMs: 10_000 } as const;

/** The client's idempotency key, with the client's identity in front. */
const key = where(text(512), "An idempotency key must not be empty", (given) => given !== "");
const keptMs = where(
  u32,
  "A result must be kept for a multiple of 10 s, below an hour",
  (ms) => ms > 0 && ms < ONCE_KEPT.msMax && ms % ONCE_KEPT.stepMs === 0,
);

/** Type bytes 0x70 to 0x7f belong to this domain. */
export const onceCommands = commandFormat({
  /** Runs the inner command, which is encoded, only once for this key. A repetition within an hour gets the first result. */
  once: [0x70, { key, command: sharedBytes() }],
  /** The same for a shorter time. A repetition by `once` extends it to the hour. Of cluster version 8. */
  "once-for": [0x71, { key, keptMs, command: sharedBytes() }],
});

export type Once = CommandOf<typeof onceCommands>;

export function isOnce(command: { readonly kind: string }): command is Once {
  return command.kind === "once" || command.kind === "once-for";
}

export type OnceResult =
  /** The key was used for another command. */
  | { readonly kind: "once-mismatch" }
  /** The command was done at its first arrival, but its result was too large to be stored, or was erased. */
  | { readonly kind: "once-done" };
