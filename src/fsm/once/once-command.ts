import { format } from "../../base/index.ts";
import { commandFormat, type CommandOf } from "../command-format.ts";

const { bytes, text, where } = format;

/** Type bytes 0x70 to 0x7f belong to this domain. */
export const onceCommands = commandFormat({
  /** Runs the inner command only once for this key. A repetition within an hour gets the first result. */
  once: [
    0x70,
    {
      /** The client's idempotency key, with the client's identity in front. */
      key: where(text(512), "An idempotency key must not be empty", (key) => key !== ""),
      /** An encoded command. */
      command: bytes(),
    },
  ],
});

export type Once = CommandOf<typeof onceCommands>;

export type OnceResult =
  /** The key was used for another command. */
  | { readonly kind: "once-mismatch" }
  /** The command was done at its first arrival, but its result was too large to be stored, or was erased. */
  | { readonly kind: "once-done" };
