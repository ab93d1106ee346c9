import { suggestion } from "../index.ts";
import { UNENFORCEABLE, type Restriction } from "./unenforceable.ts";
import { IGNORED } from "./ignored.ts";
import { MAPPED } from "./mapped.ts";

/** How Konsul treats a Consul setting. */
export type Treatment =
  | { readonly kind: "mapped"; readonly as: string }
  | { readonly kind: "ignored" }
  | ({ readonly kind: "unenforceable" } & Restriction);

/** Every setting in Consul's documentation, by its path. A setting that is not here is misspelt. */
export const SETTINGS_TABLE: ReadonlyMap<string, Treatment> = new Map<string, Treatment>([
  ...Object.entries(MAPPED).map(([name, as]) => [name, { kind: "mapped", as }] as const),
  ...IGNORED.map((name) => [name, { kind: "ignored" }] as const),
  ...Object.entries(UNENFORCEABLE).map(([name, guard]) => [name, { kind: "unenforceable", ...guard }] as const),
]);

const NAMES = [...SETTINGS_TABLE.keys()];

/** The settings in a group; `acl` has `acl.tokens`, `acl.enabled` and more. */
export function namesIn(group: string): readonly string[] {
  const start = group === "" ? "" : `${group}.`;
  const inside = NAMES.filter((name) => name.startsWith(start)).map((name) => name.slice(start.length).split(".")[0]);
  return [...new Set(inside.flatMap((name) => name ?? []))];
}

/** The name of the setting in the table for a path in a file: `node_meta.*` for `node_meta`. Undefined: there is none. */
export function settingAt(path: string): string | undefined {
  return [path, `${path}.*`].find((name) => SETTINGS_TABLE.has(name));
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
export function ignoredSettings(given: Iterable<string>): readonly string[] {
  const ignored = [...given].filter((name) => SETTINGS_TABLE.get(name)?.kind === "ignored");
  const shown = ignored.map((name) => {
    const [top = ""] = name.split(".");
    return NAMES.every((one) => !one.startsWith(`${top}.`) || SETTINGS_TABLE.get(one)?.kind === "ignored") ? top : name;
  });
  return [...new Set(shown)].toSorted();
}
