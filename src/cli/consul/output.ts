import { stderr, stdout } from "../index.ts";

/** Columns that are as wide as their longest cell, two spaces apart. */
export function columns(head: readonly string[], rows: readonly (readonly unknown[])[]): string {
  const cells = [head, ...rows.map((row) => row.map(String))];
  const widths = head.map((_, at) => Math.max(...cells.map((row) => (row[at] ?? "").length)));
  return cells
    .map((row) =>
      row
        .map((cell, at) => cell.padEnd(widths[at] ?? 0))
        .join("  ")
        .trimEnd(),
    )
    .join("\n");
}

/** Prints text or bytes with a trailing newline, as Consul does. */
export function out(text: string | Uint8Array): void {
  stdout.write(typeof text === "string" ? `${text}\n` : Buffer.concat([text, Buffer.from("\n")]));
}

export function printError(text: string): void {
  stderr.write(`${text}\n`);
}
