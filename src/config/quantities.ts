import { durationProblem, err, ok, parseDuration as parseMs, type Result } from "../base/index.ts";

/** In ms. The error completes "KEY …". */
export function parseDuration(text: string): Result<number, string> {
  const ms = parseMs(text);
  return ms === undefined ? err(durationProblem(text)) : ok(ms);
}

/** In bytes: `512KiB` or `512Ki` count in 1024s, `512kB` in 1000s, in any case. The error completes "KEY …". */
export function parseSize(text: string): Result<number, string> {
  const [, amount, unit = ""] = /^(\d+(?:\.\d+)?) ?([kmg]ib?|[kmg]?b)$/.exec(text.trim().toLowerCase()) ?? [];
  if (amount === undefined)
    return err("must be a number with one of the units B, KiB, MiB, GiB, kB, MB, GB, such as 512KiB");
  const power = "bkmg".indexOf(unit.charAt(0));
  return ok(unit.includes("i") ? Number(amount) * 1024 ** power : Math.round(Number(amount) * 1000 ** power));
}
