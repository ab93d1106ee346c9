/** A table. A `|` in a cell stays text. */
export function table(head: readonly string[], rows: readonly (readonly string[])[]): string {
  return [head, head.map(() => "---"), ...rows].map(row).join("\n");
}

function row(cells: readonly string[]): string {
  return `| ${cells.map((cell) => cell.replaceAll("|", "\\|")).join(" | ")} |`;
}

/** Inline code; nothing for an empty text. */
export function code(text: string | undefined): string {
  return text === undefined || text === "" ? "" : `\`${text}\``;
}

/** Plain text from the source, such as a help text, with the characters escaped that Markdown would interpret. */
export function plain(text: string): string {
  return text.replaceAll(/(`[^`]*`)|[*<]/g, (found, inCode: string | undefined) => inCode ?? `\\${found}`);
}

/** The same with a capital letter and a full stop. */
export function sentence(text: string): string {
  const start = text.startsWith("konsul ") ? text : text.charAt(0).toUpperCase() + text.slice(1);
  return plain(start.endsWith(".") ? start : `${start}.`);
}

/** Joins blocks, and leaves out the empty ones. */
export function blocks(...all: readonly (string | undefined)[]): string {
  return all.filter((block) => block !== undefined && block !== "").join("\n\n");
}

/** The fragment that links to a heading. */
export function anchorOf(heading: string): string {
  return heading
    .toLowerCase()
    .replaceAll(/[^\p{L}\p{N} _-]/gu, "")
    .replaceAll(" ", "-");
}

/** Counts the words that somebody has written: not Markdown's marks, the targets of links, or generated text. */
export function wordsOf(page: string): number {
  const text = page.replaceAll(/<!-- made by[^]*?<!-- end -->|^ *```.*$|\]\([^)]*\)|^ *\d+\. /gm, "");
  return text.split(/\s+/).filter((word) => /[\p{L}\p{N}]/u.test(word)).length;
}
