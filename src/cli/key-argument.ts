import { isUtf8 } from "node:buffer";
import { existsSync, readFileSync } from "node:fs";
import { urlKey } from "../base/index.ts";
import { UsageError } from "./errors.ts";

const ARGUMENTS = "/proc/self/cmdline";
const KEY_PLACEHOLDER = /^\[?(KEY|PREFIX|KEY_OR_PREFIX|FROM|TO)\]?$/;

/**
 * Checks an argument if its placeholder stands for a key. The runtime replaces invalid UTF-8 in arguments with U+FFFD,
 * which would name another key. @throws UsageError
 */
export function checkKeyArgument(placeholder: string | undefined, value: string): void {
  const name = value.includes("\uFFFD") ? KEY_PLACEHOLDER.exec(placeholder ?? "")?.[1] : undefined;
  if (name !== undefined && wasReplaced(value))
    throw new UsageError(`${name} is not UTF-8: write each such byte as U+FFFD and two hexadecimal digits`);
}

function wasReplaced(value: string): boolean {
  // Without the original bytes, only an escape counts as intended.
  if (!existsSync(ARGUMENTS)) return urlKey(value) !== value;
  const words = readFileSync(ARGUMENTS, "latin1").split("\0");
  return words.some((word) => {
    const bytes = Buffer.from(word, "latin1");
    const text = shapeOf(bytes.toString());
    return !isUtf8(bytes) && [text, text.replace(/^-[^=]*=/, "")].includes(shapeOf(value));
  });
}

/** Decoders differ in how many U+FFFD they put for a run of invalid bytes. */
function shapeOf(text: string): string {
  return text.replaceAll(/\uFFFD+/g, "\uFFFD");
}
