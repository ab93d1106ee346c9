// Explains a rejected text in its author's terms. Every problem has the form "line N: cause".

export const TRUNCATED = "the text ends too early: it is truncated, or lacks a closing bracket";
export const OPEN_STRING = "a string has no closing quote: is the file truncated?";
export const TOO_DEEP = "the text is nested too deeply";

/** A position in the blank end of the text counts as its last line. */
export function problemAt(text: string, at: number, cause: string, firstLine = 1): string {
  return `line ${firstLine + text.trimEnd().slice(0, at).split("\n").length - 1}: ${cause}`;
}
