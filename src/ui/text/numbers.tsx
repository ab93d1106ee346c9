import type { JSX } from "preact";

/** Groups digits with CSS spacing only, so that a copied number stays plain. */
export function GroupedNumber({ of: value }: { readonly of: number }): JSX.Element {
  const [first, ...groups] = String(value).split(/(?=(?:\d{3})+$)/);
  return (
    <>
      {first}
      {groups.map((group, position) => (
        <span key={position} class="group">
          {group}
        </span>
      ))}
    </>
  );
}

export function plural(count: number, word: string): string {
  return `${count} ${word}${count === 1 ? "" : word.endsWith("s") ? "es" : "s"}`;
}

const UNITS = ["KiB", "MiB", "GiB", "TiB"] as const;

export function bytes(count: number): string {
  if (count < 1024) return `${count} B`;
  let [value, unit] = [count / 1024, 0];
  for (; value >= 1024 && unit < UNITS.length - 1; unit += 1) value /= 1024;
  return `${value < 10 ? value.toFixed(1) : Math.round(value)} ${UNITS[unit] ?? ""}`;
}
