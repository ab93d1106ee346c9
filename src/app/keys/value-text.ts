/** Characters of a value in a list. */
export const TEXT_MAX = 120;
/** Characters shown before a match. */
export const CHARACTERS_BEFORE_MATCH = 24;

/** The beginning of a value in one line. Null: it is no text. */
export function shortText(value: Uint8Array, from = 0): string | null {
  const text = textOf(value);
  return text === undefined ? null : oneLine(text, from);
}

function oneLine(text: string, from = 0): string {
  return text
    .slice(from, from + CHARACTERS_BEFORE_MATCH + TEXT_MAX)
    .replaceAll(/\s+/g, " ")
    .slice(0, TEXT_MAX);
}

const STRICT = new TextDecoder("utf-8", { fatal: true });

/** Undefined: the value is no text. */
export function textOf(value: Uint8Array): string | undefined {
  try {
    return STRICT.decode(value);
  } catch {
    return undefined;
  }
}
