import type { MetricEntry } from "../../src/telemetry/catalogue.ts";
import { CATALOGUE } from "../../src/telemetry/index.ts";
import { code, plain, table } from "./markdown.ts";

/** All metrics, by name. */
export function metricsReference(): string {
  const all: readonly MetricEntry[] = CATALOGUE;
  const rows = all
    .toSorted((a, b) => (a.name < b.name ? -1 : 1))
    .map(({ name, kind, labels = [], help }) => [code(name), kind, labels.map(code).join(", "), plain(help)]);
  return table(["Metric", "Type", "Labels", "Description"], rows);
}
