import { afterAll, expect, test } from "bun:test";
import { requires } from "../../requires.ts";
import { BROWSER } from "../../ui/browser.ts";
import { cleanUp } from "../agent-process.ts";
import { useAsReader } from "./ending.ts";
import { readPages, type Block } from "./pages.ts";
import { Runbook } from "./run-runbook.ts";

const RUNBOOK_MS_MAX = 900_000;

/** These must leave their cluster running. */
const DEPLOYMENTS = ["by-hand", "cluster", "production"];
/** These end with a cluster like that of `production`, so a reader's visit would only take time. */
const UNVISITED = ["cluster", "grow", "backup"];
const canUseAsReader = requires(BROWSER, "haproxy");

afterAll(cleanUp);

const blocks = readPages();
const namesOf = ({ tags }: Block): readonly string[] => tags.get("run")?.split(",") ?? [];
const runbooks = new Map(
  blocks.flatMap(namesOf).map((name) => [name, blocks.filter((block) => namesOf(block).includes(name))]),
);

function steps(of: readonly Block[]): number {
  return of.filter(({ language, tags }) => language === "sh" && !tags.has("file")).length;
}

/** The programs that these blocks call and that a machine may lack. */
function programsOf(own: readonly Block[]): readonly string[] {
  const commands = own.filter(({ language }) => language === "sh").map(({ text }) => text);
  return ["age", "dig", "jq"].filter((program) =>
    commands.some((text) => new RegExp(`(?<![\\w-])${program} `).test(text)),
  );
}

for (const [at, [name, own]] of [...runbooks].entries()) {
  test.if(requires(...programsOf(own)))(
    `the runbook ${name} works as it is printed (${own[0]?.place})`,
    async () => {
      const runbook = new Runbook(at, own);
      try {
        for (const block of own) await runbook.run(block);
        await runbook.stopClients("the end");
        const cluster = await runbook.runningCluster();
        if (DEPLOYMENTS.includes(name)) expect(cluster).toBeDefined();
        if (cluster !== undefined && canUseAsReader && !UNVISITED.includes(name)) await useAsReader(cluster);
      } finally {
        runbook.end();
      }
      expect(steps(own)).toBeGreaterThan(0);
    },
    RUNBOOK_MS_MAX,
  );
}

test("blocks without a test are counted, with their reasons", () => {
  const left = blocks.filter(({ tags }) => tags.has("not-run"));
  const run = blocks.filter(({ language, tags }) => language === "sh" && tags.has("run"));
  for (const { place, tags } of left) process.stderr.write(`    note: not run: ${place}: ${tags.get("not-run")}\n`);
  process.stderr.write(`    figure: ${run.length} steps of ${runbooks.size} runbooks run, ${left.length} not\n`);
  expect(run.length).toBeGreaterThan(left.length);
});
