// Writes the generated parts of the manual, and the client's response types: `bun scripts/docs.ts`. A test fails when a page is out of date.
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { alertsReference } from "./docs/alerts.ts";
import { apiFields } from "./docs/api-fields.ts";
import { apiTypes } from "./docs/api-types.ts";
import { commandIndex, commandsReference, commonFlagsReference } from "./docs/cli.ts";
import { consulCommands } from "./docs/consul.ts";
import { errorsReference } from "./docs/errors.ts";
import { helmValuesReference } from "./docs/helm-values.ts";
import { metricsReference } from "./docs/metrics.ts";
import { problemsReference } from "./docs/problems.ts";
import { modesReference, routesReference } from "./docs/routes.ts";
import { settingsReference } from "./docs/settings.ts";

const REFERENCE = join(import.meta.dir, "..", "docs", "reference");
export const API_TYPES = join(import.meta.dir, "..", "src", "client", "api-types.ts");
export const API_FIELDS = join(import.meta.dir, "..", "src", "client", "api-fields.ts");
const PART = /(<!-- made by scripts\/docs\.ts -->).*?(<!-- end -->)/gs;

/** The generated parts of each page, in the order of their markers. */
export const GENERATED: Readonly<Record<string, readonly (() => string)[]>> = {
  "api.md": [modesReference, errorsReference, routesReference],
  "cli.md": [commandIndex, commonFlagsReference, commandsReference],
  "consul-compatibility.md": [consulCommands],
  "helm-values.md": [helmValuesReference],
  "metrics.md": [metricsReference, problemsReference, alertsReference],
  "settings.md": [settingsReference],
};

/** A page of docs/reference with its generated parts up to date. */
export function regenerate(name: string): string {
  const page = readFileSync(join(REFERENCE, name), "utf8");
  const parts = (GENERATED[name] ?? []).map((generate) => generate());
  if (page.match(PART)?.length !== parts.length)
    throw new Error(`docs/reference/${name} needs ${parts.length} marker pairs`);
  return page.replaceAll(PART, (_, begin: string, end: string) => `${begin}\n\n${parts.shift()}\n\n${end}`);
}

if (import.meta.main) {
  for (const name of Object.keys(GENERATED)) writeFileSync(join(REFERENCE, name), regenerate(name));
  await Bun.write(API_TYPES, apiTypes());
  await Bun.write(API_FIELDS, apiFields());
}
