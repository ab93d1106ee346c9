import { MACHINE_PROBLEMS } from "../../src/agent/client/own-problems.ts";
import { PROBLEMS } from "../../src/app/index.ts";
import { code, table } from "./markdown.ts";

const SUBJECTS = { cluster: "The cluster", member: "A server", self: "A server" } as const;

/** The kinds of `konsul_problems`, each with whom it concerns. */
export function problemsReference(): string {
  const entries = [
    ...PROBLEMS.map(({ kind, concerns }) => ({ kind, subject: SUBJECTS[concerns] })),
    ...MACHINE_PROBLEMS.map((kind) => ({ kind, subject: "A client agent" })),
  ];
  const rows = Array.from(
    Map.groupBy(entries, ({ subject }) => subject),
    ([subject, group]) => [subject, [...new Set(group.map(({ kind }) => code(kind)))].toSorted().join(", ")],
  );
  return table(["Concerns", "Kinds"], rows);
}
