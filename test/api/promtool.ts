// Evaluates the shipped alert rules on series that stay as they are.
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect } from "bun:test";
import { temporaryFolder } from "./agent.ts";

const RULES = join(import.meta.dir, "..", "..", "monitoring", "prometheus", "raft-alerts.yaml");
const READ_METRICS = new Set(readFileSync(RULES, "utf8").match(/\bkonsul_\w+/g));

/** The lines of an agent's `/metrics` that the rules read, with the labels that Prometheus would add. */
export function seriesOf(text: string, instance: string) {
  const samples = [...text.matchAll(/^(\w+)(?:\{(.*)\})? (\S+)$/gm)].filter(([, name]) => READ_METRICS.has(name));
  return [["", "up", "", "1"], ...samples].map(([, name, labels, value]) => ({
    series: `${name}{job="konsul",instance="${instance}",${labels ?? ""}}`,
    values: `${value}+0x20`,
  }));
}

/** In each case, the alerts that fire after ten minutes have exactly these severities. */
export async function expectAlerts(cases: readonly { name: string; series: object[]; severities: string[] }[]) {
  const tests = cases.map(({ name, series, severities }) => ({
    name,
    interval: "1m",
    input_series: series,
    promql_expr_test: [
      {
        expr: `count by (severity, case) (label_replace(ALERTS{alertstate="firing"}, "case", "${name}", "", ""))`,
        eval_time: "10m",
        exp_samples: severities.map((severity) => ({ labels: `{severity="${severity}",case="${name}"}`, value: 1 })),
      },
    ],
  }));
  const file = join(temporaryFolder(), "test.yaml");
  // JSON is YAML.
  writeFileSync(file, JSON.stringify({ rule_files: [RULES], evaluation_interval: "1m", tests }));
  const child = Bun.spawn(["promtool", "test", "rules", file], { stdout: "ignore", stderr: "pipe" });
  expect([await child.stderr.text(), await child.exited]).toEqual(["", 0]);
}
