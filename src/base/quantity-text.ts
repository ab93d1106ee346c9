const UNITS = ["KiB", "MiB", "GiB", "TiB"] as const;

/** `1 voter`, `3 voters`. The count may be an untyped field of a response. */
export function plural(count: unknown, one: string, many = `${one}s`): string {
  return `${String(count)} ${count === 1 ? one : many}`;
}

/** `999 bytes`, `1.5 KiB`, `512 MiB`: in binary units, as the settings are. */
export function sizeText(bytes: number): string {
  if (bytes < 1024) return plural(Math.round(bytes), "byte");
  let [value, unit] = [bytes / 1024, 0];
  for (; value >= 1024 && unit < UNITS.length - 1; unit += 1) value /= 1024;
  return `${value < 10 ? value.toFixed(1) : Math.round(value)} ${UNITS[unit] ?? ""}`;
}
