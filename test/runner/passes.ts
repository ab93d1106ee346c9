import { mkdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { Inputs } from "./inputs.ts";
import { filesOf, type Environment, type Job, type Outcome } from "./job.ts";
import { toRepeat } from "./run.ts";

const PASSES = ".cache/test-passed.json";

/** What passes or fails as one: a test file, or a whole part. */
interface Unit {
  readonly name: string;
  /** The test files, or the program that the part runs. */
  readonly entries: readonly string[];
}

/** Remembers with which inputs each unit last passed, for `--resume`. Create it before the jobs run. */
export class Passes {
  readonly #jobs: readonly Job[];
  readonly #environment: Environment;
  readonly #hashesBefore: ReadonlyMap<string, string>;

  constructor(jobs: readonly Job[], environment: Environment) {
    this.#jobs = jobs;
    this.#environment = environment;
    this.#hashesBefore = this.#hashes();
  }

  /** The jobs without the units that have passed with their present inputs. */
  jobsToRun(): readonly Job[] {
    const { root, say } = this.#environment;
    const recorded = this.#read();
    const passed = new Set(
      [...this.#hashesBefore].filter(([name, hash]) => recorded.get(name) === hash).map(([name]) => name),
    );
    say(
      this.#hashesBefore.size === 0
        ? "Nothing to resume: static checks always run, and so do tests outside of a git checkout"
        : `Resuming: ${passed.size} of ${this.#hashesBefore.size} test files and parts have passed with the same inputs, and are left out`,
    );
    return this.#jobs.flatMap((job) => {
      const units = unitsOf(job, root);
      const left = units.filter(({ name }) => !passed.has(name));
      if (left.length === units.length) return job;
      return left.length === 0 ? [] : { part: job.part, files: left.flatMap(({ entries }) => entries) };
    });
  }

  /** A failure cancels an earlier pass. A pass counts only if its inputs did not change during the run. */
  record(outcomes: readonly Outcome[]): void {
    const { root } = this.#environment;
    const recorded = this.#read();
    const hashesAfter = this.#hashes();
    for (const { name } of outcomes.flatMap((outcome) => unitsOf(outcome, root))) {
      const hash = this.#hashesBefore.get(name);
      if (hash !== undefined && hash === hashesAfter.get(name)) recorded.set(name, hash);
    }
    for (const failed of outcomes.filter(({ counts }) => counts.failed > 0).map(toRepeat))
      for (const name of [failed.part.name, ...filesOf(failed, root)]) recorded.delete(name);
    const path = join(root, PASSES);
    mkdirSync(dirname(path), { recursive: true });
    const unfinished = `${path}.${crypto.randomUUID()}`;
    writeFileSync(unfinished, JSON.stringify([...recorded]));
    renameSync(unfinished, path);
  }

  #hashes(): ReadonlyMap<string, string> {
    const inputs = Inputs.read(this.#environment);
    const units = this.#jobs.flatMap((job) => unitsOf(job, this.#environment.root));
    return new Map(inputs === undefined ? [] : units.map(({ name, entries }) => [name, inputs.hashOf(entries)]));
  }

  #read(): Map<string, string> {
    try {
      // oxlint-disable-next-line typescript/no-unsafe-argument -- `record` wrote it
      return new Map<string, string>(JSON.parse(readFileSync(join(this.#environment.root, PASSES), "utf8")));
    } catch {
      // A missing or damaged record only repeats tests.
      return new Map();
    }
  }
}

/** Static checks and builds have no units, so they always run. */
function unitsOf(job: Job, root: string): readonly Unit[] {
  const { name, command, tests, problemsIn, stage = "first" } = job.part;
  if (tests === undefined)
    return stage === "first" || stage === "second"
      ? []
      : [{ name, entries: command.filter((word) => word.endsWith(".ts")) }];
  if (problemsIn === undefined) return filesOf(job, root).map((file) => ({ name: file, entries: [file] }));
  // Only a run of all its files shows the coverage of a part.
  return job.files === undefined ? [{ name, entries: filesOf(job, root) }] : [];
}
