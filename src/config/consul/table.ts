import { suggestion } from "../index.ts";
import { GUARDS, type Guard } from "./guards.ts";
import { IDLE } from "./idle.ts";
import { KEPT } from "./kept.ts";

/** How Konsul treats a Consul setting. */
export type Fate =
  | { readonly kind: "kept"; readonly as: string }
  | { readonly kind: "idle" }
  | ({ readonly kind: "guard" } & Guard);

/** Every setting in Consul's documentation, by its path. A setting that is not here is misspelt. */
export const FATES: ReadonlyMap<string, Fate> = new Map<string, Fate>([
  ...Object.entries(KEPT).map(([name, as]) => [name, { kind: "kept", as }] as const),
  ...IDLE.map((name) => [name, { kind: "idle" }] as const),
  ...Object.entries(GUARDS).map(([name, guard]) => [name, { kind: "guard", ...guard }] as const),
]);

const NAMES = [...FATES.keys()];

/** The settings in a group; `acl` has `acl.tokens`, `acl.enabled` and more. */
export function namesIn(group: string): readonly string[] {
  const start = group === "" ? "" : `${group}.`;
  const inside = NAMES.filter((name) => name.startsWith(start)).map((name) => name.slice(start.length).split(".")[0]);
  return [...new Set(inside.flatMap((name) => name ?? []))];
}

/** The name of the setting in the table for a path in a file: `node_meta.*` for `node_meta`. Undefined: there is none. */
export function settingAt(path: string): string | undefined {
  return [path, `${path}.*`].find((name) => FATES.has(name));
}

export function isGroup(path: string): boolean {
  return settingAt(path) === undefined && namesIn(path).length > 0;
}

export function hintFor(group: string, name: string): string {
  return suggestion(name, namesIn(group), group === "" ? "" : `${group}.`);
}

/**
 * The settings without effect among the given ones. A group that has no effect as a whole is named instead of its
 * settings.
 */
export function withoutEffect(given: Iterable<string>): readonly string[] {
  const idle = [...given].filter((name) => FATES.get(name)?.kind === "idle");
  const shown = idle.map((name) => {
    const [top = ""] = name.split(".");
    return NAMES.every((one) => !one.startsWith(`${top}.`) || FATES.get(one)?.kind === "idle") ? top : name;
  });
  return [...new Set(shown)].toSorted();
}
