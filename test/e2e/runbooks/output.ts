// Compares the output that a page shows with what its commands have printed.

/** Text that differs from run to run. */
const VARYING_TEXT: Readonly<Record<string, RegExp>> = {
  time: /\b(?:\d{4}-\d\d-\d\d[ T])?\d\d:\d\d:\d\d(?:\.\d+)?Z?/g,
  id: /\bnode-[\da-f]{8}\b|\b[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}\b/g,
  index: /(?<=index":|index |term |fencing token |--to |--keep-since )\d+/g,
  release: /(?<![\d.])\d+\.\d+\.\d+(?![\d.])/g,
  // The limit of the state follows from the machine's memory.
  limit: /(?<=^State: \d+ % of )[\d.]+ [MG]iB/gm,
};

/** Columns of tables whose cells differ from run to run, with the form that a cell must have. */
const VARYING_COLUMNS: Readonly<Record<string, RegExp>> = {
  INDEX: /^\d+$/,
  STATE: /^(?:leader|follower)$/,
  "CONTACT MS": /^(?:\d+|-)$/,
  LAG: /^\d+$/,
  // The columns of `konsul top` that describe the last seconds.
  "REQUESTS/S": /^[\d.]+$/,
  "SENT/S": /^[\d.]+(?: \w+)?$/,
  "WRITTEN/S": /^[\d.]+(?: \w+)?$/,
  MOSTLY: /^(?:[A-Z]+ \/\S*|-)$/,
  FROM: /^(?:[\d.]+|-)$/,
  TOKEN: /^(?:<id>|-)$/,
  // Small sizes include times and IDs.
  ADDED: /^[\d.]+ (?:bytes|KiB)$/,
};

/** Lines that only some runs print. */
const OCCASIONAL_LINES = [
  /^(?:Waiting\. |Waiting for the cluster$|Retrying: )/,
  // An election can spare an upgrade its transfer, or add one.
  /: transfers leadership$/,
  // The runner upgrades to the release that runs.
  /: runs the same build as before: /,
  // `konsul top` lists the caller of `acl bootstrap` only for some seconds.
  /^anonymous {2}/,
];

/**
 * The first difference between two whole outputs, apart from what varies and from the widths of columns. Undefined:
 * there is none.
 */
export function differenceOf(shown: string, printed: string, { isInAnyOrder = false } = {}): string | undefined {
  const [wanted, found] = [shown, printed].map(linesOf).map((lines) => (isInAnyOrder ? lines.toSorted() : lines));
  const at = (wanted.length > found.length ? wanted : found).findIndex((_, line) => wanted[line] !== found[line]);
  if (at === -1) return undefined;
  const quoted = (line: string | undefined): string => (line === undefined ? "no line" : `"${line}"`);
  return `shows ${quoted(wanted[at])} instead of ${quoted(found[at])}`;
}

/** The first line of an excerpt that was not printed; `…` stands for any text. Undefined: all were. */
export function missingOf(excerpt: string, printed: string): string | undefined {
  const patternOf = (part: string): string =>
    part
      .split(/ +/)
      .map((word) => RegExp.escape(word))
      .join(" +");
  const missing = excerpt
    .split("\n")
    .find((line) => !new RegExp(line.trim().split("…").map(patternOf).join(".*")).test(printed));
  return missing === undefined ? undefined : `shows "${missing}"`;
}

/** The lines of an output, with a name in place of each value that varies. */
function linesOf(output: string): readonly string[] {
  const masked = Object.entries(VARYING_TEXT).reduce(
    (text, [name, pattern]) => text.replaceAll(pattern, `<${name}>`),
    output.trimEnd(),
  );
  const lines = masked.split("\n").filter((line) => !OCCASIONAL_LINES.some((pattern) => pattern.test(line)));
  let header: readonly string[] = [];
  return lines.map((line) => {
    const cells = line.trimEnd().split(/ {2,}/);
    if (cells.length > 1 && /^[A-Z/ ]+$/.test(line)) header = cells;
    else if (cells.length === 1) header = [];
    return cells.map((cell, at) => (VARYING_COLUMNS[header[at]]?.test(cell) ? `<${header[at]}>` : cell)).join("  ");
  });
}
