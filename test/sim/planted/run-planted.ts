import { join } from "node:path";
import { inBrokenTree } from "./broken-tree.ts";
import { BUGS, type Bug } from "./bugs.ts";

const AT_ONCE = 2;
const HORIZON_MS = 20_000;
const HUNT_MS = 60_000;
/** This limit only ends a run that hangs. Beside other tests, a run gets less than a tenth of a core. */
const RUN_MS_MAX = 900_000;

interface Verdict {
  readonly isCaught: boolean;
  readonly how: string;
}

/** Plants each bug in a copy of the sources: one that survives means that the simulator lacks a fault or a check. */
export async function runPlanted(options: {
  readonly only: string | undefined;
  readonly say: (text: string) => void;
}): Promise<number> {
  const { only, say } = options;
  const waiting = BUGS.filter(({ name }) => only === undefined || name === only);
  const counts = { caught: 0, survived: 0 };
  const work = async (): Promise<void> => {
    for (let bug = waiting.shift(); bug !== undefined; bug = waiting.shift()) {
      const { isCaught, how } = await judge(bug);
      counts[isCaught ? "caught" : "survived"] += 1;
      say(
        `${isCaught ? "caught  " : "SURVIVED"} ${bug.name}, without "${bug.breaks}"${bug.rule === undefined ? "" : ` (rule ${bug.rule})`}: ${how}`,
      );
    }
  };
  await Promise.all(Array.from({ length: AT_ONCE }, work));
  say(`${counts.caught} passed, ${counts.survived} failed`);
  return counts.survived === 0 && counts.caught > 0 ? 0 : 1;
}

async function judge(bug: Bug): Promise<Verdict> {
  const { caughtBy } = bug;
  return inBrokenTree(bug, async (folder) => {
    if ("scenario" in caughtBy) return playScenario(folder, caughtBy.scenario);
    const known = await simulate(folder, ["--seeds", "1", "--from", String(caughtBy.seed)]);
    if (known.isCaught) return known;
    // A change of the code under test may change the course of a known seed.
    const attack = caughtBy.nemesis === undefined ? [] : ["--nemesis", caughtBy.nemesis];
    const hunted = await simulate(folder, ["--seeds", "500", "--time-ms", String(HUNT_MS), ...attack]);
    return { ...hunted, how: `${hunted.how} (seed ${caughtBy.seed} did not catch it: ${known.how})` };
  });
}

/** Only a broken promise counts as caught. A program that fails to load proves nothing. */
async function simulate(folder: string, flags: readonly string[]): Promise<Verdict> {
  const command = [join(folder, "test/sim/main.ts"), "--stop-at-failure", "--ticks", String(HORIZON_MS), ...flags];
  const { out, problems } = await run(folder, command);
  const failure = out.split("\n").find((line) => /^seed \d+ broke/.test(line));
  if (failure !== undefined) return { isCaught: true, how: failure.slice(0, 160) };
  const isWhole = out.includes(" passed, 0 failed");
  return { isCaught: false, how: isWhole ? "every run passes" : `it did not run: ${problems.slice(0, 300)}` };
}

async function playScenario(folder: string, claim: string): Promise<Verdict> {
  const pattern = `${claim.replaceAll(/[.*+?^${}()|[\]\\]/g, String.raw`\$&`)}$`;
  const { problems } = await run(folder, ["test", "./test/sim/scenarios/scenarios.test.ts", "-t", pattern]);
  if (problems.includes("\n(fail) ")) return { isCaught: true, how: `the scenario "${claim}" fails` };
  return { isCaught: false, how: problems.includes(" 0 fail") ? "its scenario passes" : problems.slice(0, 300) };
}

async function run(
  cwd: string,
  words: readonly string[],
): Promise<{ readonly out: string; readonly problems: string }> {
  const child = Bun.spawn([process.execPath, ...words], { cwd, stdout: "pipe", stderr: "pipe", timeout: RUN_MS_MAX });
  const [out, problems] = await Promise.all([new Response(child.stdout).text(), new Response(child.stderr).text()]);
  return { out, problems };
}
