import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { describeStep, FAULTS, OPERATIONS, planOf } from "./plan.ts";

const README = readFileSync(`${import.meta.dir}/README.md`, "utf8");
const steps = Array.from({ length: 200 }, (_, at) => planOf(at + 1, 8).steps).flat();

test("a longer plan begins with the steps of a shorter one", () => {
  expect(planOf(7, 12).steps.slice(0, 5)).toEqual([...planOf(7, 5).steps]);
});

test("every operation is drawn, and the README names each with its slips", () => {
  expect(new Set(steps.map(({ operation }) => operation))).toEqual(new Set(OPERATIONS));
  for (const step of steps) {
    const row = README.split("\n").find((line) => line.startsWith(`| \`${step.operation}\``));
    expect(row).toContain(step.arguments["slip"] ?? step.operation);
  }
});

test.each(FAULTS)("%s is drawn at every kind of agent, and the README names it", (fault) => {
  const places = steps
    .filter((step) => step.arguments["fault"] === fault && step.arguments["at"] !== "all")
    .map((step) => step.arguments["at"]);
  expect(new Set(places.map((at) => at.replace(/\d/, "")))).toEqual(new Set(["leader", "follower", "app"]));
  expect(README).toContain(`\`${fault}\``);
});

test("slow syncs and slow links are drawn at all servers alike", () => {
  const faults = steps.filter((step) => step.arguments["at"] === "all").map((step) => step.arguments["fault"]);
  expect(new Set(faults)).toEqual(new Set(["slow-syncs", "slow-link"]));
});

test("the seeds that find the faults of earlier releases still draw what the README says", () => {
  const rows = [...README.matchAll(/^\| (\d+) \| `(.*?)` \|/gm)];
  expect(rows).toHaveLength(6);
  for (const [, seed, listed] of rows)
    expect(planOf(Number(seed), 1).steps.map(describeStep).join("; ")).toContain(listed);
});
