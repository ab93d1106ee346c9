import { readFileSync } from "node:fs";
import { join } from "node:path";
import { parse } from "yaml";
import { blocks, code, sentence } from "./markdown.ts";

const RULES = join(import.meta.dir, "..", "..", "monitoring", "prometheus", "raft-alerts.yaml");

interface Rule {
  readonly alert: string;
  readonly for?: string;
  readonly labels: { readonly severity: string };
  readonly annotations: { readonly summary: string; readonly action: string };
}

interface RecordingRule {
  readonly record: string;
}

/** All alerts, each under a heading that a notification can link to. */
export function alertsReference(): string {
  // oxlint-disable-next-line typescript/no-unsafe-assignment -- the tests of the rules check their form
  const { groups }: { groups: readonly { rules: readonly (Rule | RecordingRule)[] }[] } = parse(readFileSync(RULES, "utf8"));
  const alerts = groups.flatMap(({ rules }) => rules).filter((rule) => "alert" in rule);
  return blocks(...alerts.map(sectionOf));
}

function sectionOf({ alert, for: duration, labels, annotations }: Rule): string {
  const meaning = annotations.summary
    .replace("{{ $labels.server }}{{ $labels.instance }}", "{{ $labels.server }} or {{ $labels.instance }}")
    .replace(/\{\{ if [^}]*\}\}(.*)\{\{ else \}\}(.*)\{\{ end \}\}/, "$1, or $2")
    .replaceAll(/\{\{ \$labels\.(\w+) \}\}/g, (_, label: string) => code(label.toUpperCase()))
    .replaceAll(/\{\{ \$value[^}]*\}\}/g, code("VALUE"));
  const delay = duration === undefined ? "" : `, after ${duration}`;
  const severity = labels.severity.startsWith("{{") ? "the problem's level" : labels.severity;
  const lines = [
    `- **Meaning** (${severity}${delay}): ${sentence(meaning)}`,
    `- **Resolution**: ${sentence(annotations.action)}`,
  ];
  return blocks(`### ${alert}`, lines.join("\n"));
}
