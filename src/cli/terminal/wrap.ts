import { widthOf } from "./layout.ts";
import { phrasesOf } from "./phrases.ts";
import { withNamesFirst } from "./server-names.ts";
import { stdout, type OutputChannel } from "./standard-output.ts";

/**
 * Wraps sentences between words to the width of a terminal, and puts the names of servers first. For any other output,
 * it returns them unchanged.
 */
export function wrap(sentences: string, channel: OutputChannel = stdout): string {
  const width = widthOf(channel);
  if (width === undefined) return sentences;
  return withNamesFirst(sentences)
    .split("\n")
    .map((line) => {
      const sentence = line.trimStart();
      return hang(line.slice(0, line.length - sentence.length), sentence, width);
    })
    .join("\n");
}

/** A sentence after `lead`, with its further lines indented as far. A phrase that does not fit there begins at the margin. */
export function hang(lead: string, sentence: string, width: number): string {
  const indent = Bun.stringWidth(lead);
  const [first = "", ...rest] = linesOf(sentence, width - indent);
  const indented = rest.map((line) => (indent + Bun.stringWidth(line) > width ? line : " ".repeat(indent) + line));
  return [lead + first, ...indented].join("\n");
}

/** Only a phrase that is wider than `width` makes a longer line, which it has to itself. */
export function linesOf(sentence: string, width: number): readonly string[] {
  if (Bun.stringWidth(sentence) <= width) return [sentence];
  const lines: string[] = [];
  for (const phrase of phrasesOf(sentence)) {
    const longer = `${lines.at(-1)} ${phrase}`;
    if (lines.length > 0 && Bun.stringWidth(longer) <= width) lines[lines.length - 1] = longer;
    else lines.push(phrase);
  }
  return lines.map((line) => line.trimEnd());
}
