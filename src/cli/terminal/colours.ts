import { stdout } from "./standard-output.ts";

type Colour = "bold" | "green" | "yellow" | "red" | "dim";

const CODES: Readonly<Record<Colour, number>> = { bold: 1, dim: 2, red: 31, green: 32, yellow: 33 };

/** Colours of the API's state values. */
const COLOUR_OF_WORD: ReadonlyMap<string, Colour> = new Map([
  ["healthy", "green"],
  ["passing", "green"],
  ["leader", "green"],
  ["alive", "green"],
  ["ready", "green"],
  ["degraded", "yellow"],
  ["warning", "yellow"],
  ["candidate", "yellow"],
  ["learner", "yellow"],
  ["unavailable", "red"],
  ["unhealthy", "red"],
  ["critical", "red"],
  ["unreachable", "red"],
]);

/** Only on a terminal, and not if a flag or variable forbids it (no-color.org). */
export function isColoured(): boolean {
  const end = process.argv.indexOf("--");
  const words = end === -1 ? process.argv : process.argv.slice(0, end);
  const isRefused = (process.env["NO_COLOR"] ?? "") !== "" || process.env["TERM"] === "dumb";
  return stdout.isTerminal && !isRefused && !words.includes("--no-color");
}

export function paint(colour: Colour, text: string): string {
  return isColoured() ? `\u001B[${CODES[colour]}m${text}\u001B[0m` : text;
}

/** Colours a state such as `healthy`, ignoring trailing spaces. Other text is unchanged. */
export function paintState(text: string): string {
  const colour = COLOUR_OF_WORD.get(text.trimEnd());
  return colour === undefined ? text : paint(colour, text);
}
