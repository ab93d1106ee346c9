import { widthOf } from "./layout.ts";
import { phrasesOf } from "./phrases.ts";
import { stdout, type OutputChannel } from "./standard-output.ts";

/** A line that its author has aligned in columns. */
const ALIGNED = /\S {2,}\S/;

/** Wraps sentences between words to the width of a terminal. For any other output, it returns them unchanged. */
export function wrap(sentences: string, channel: OutputChannel = stdout): string {
  const width = widthOf(channel);
  if (width === undefined) return sentences;
  return sentences
    .split("\n")
    .map((line) => {
      if (ALIGNED.test(line.replaceAll(/"[^"]*"/g, '""'))) return line;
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
  return lines;
}
