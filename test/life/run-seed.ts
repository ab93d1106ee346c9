// Runs one seed in the working directory, and prints its steps. `main.ts` starts it in namespaces of its own.
import { createPrng } from "../../src/base/index.ts";
import { ip, run } from "../e2e/network.ts";
import { reportedDifference } from "../reported-difference.ts";
import * as claims from "./claims.ts";
import { Cluster } from "./cluster.ts";
import { Link } from "./link.ts";
import { loseAllDisks, recover, restore, saveBackupFile } from "./operations/disasters.ts";
import * as faults from "./operations/faults.ts";
import * as maintenance from "./operations/maintenance.ts";
import * as membership from "./operations/membership.ts";
import { sicken } from "./operations/sickness.ts";
import { describeStart, describeStep, planOf, type Arguments, type Operation, type Step } from "./plan.ts";
import { Workload } from "./workload.ts";

export interface SeedOptions {
  readonly seed: number;
  readonly operations: number;
  readonly isOnlySick: boolean;
  readonly executables: { readonly new: string; readonly old: string };
  readonly patienceMs: number;
}

const RUN: { [Name in Operation]: (life: claims.Life, drawn: Arguments<Name>) => Promise<void> } = {
  ...membership,
  ...maintenance,
  ...faults,
  sicken,
  recover,
  loseAllDisks,
  restore,
  rehearse: claims.testBackup,
};

const options: SeedOptions = JSON.parse(process.argv[2]);
const plan = planOf(options.seed, options.operations, options.isOnlySick);

// The names of the hosts' namespaces end with this process, however it ends.
run("sh", "-c", "mkdir -p /run/netns && mount -t tmpfs life /run/netns");
ip("link", "set", "lo", "up");
const cluster = new Cluster({ ...options, plan, say: console.log });
const life = { cluster, workload: new Workload(cluster, createPrng(options.seed).fork()), link: new Link(cluster) };

const problems = await live().then((): string[] => [], diagnose);
await Promise.all(cluster.hosts.map(async (host) => host.end("SIGKILL")));
problems.push(...cluster.hosts.flatMap((host) => reportedDifference(host.log()) ?? []));
const { writes, locks } = life.workload;
heading(`${writes.acknowledgedCount} acknowledged writes, ${locks.holds.length} granted locks`);
for (const [what, all] of Map.groupBy(cluster.skipped, (one) => one)) console.log(`## Skipped ${all.length}×: ${what}`);
for (const problem of problems) console.log(`## FAILED: ${problem}`);
process.exit(problems.length === 0 ? 0 : 1);

async function live(): Promise<void> {
  heading(describeStart(plan));
  await cluster.init();
  life.workload.start();
  await testClaims({ kills: undefined, testsBackup: false });
  await saveBackupFile(life);
  for (const [at, step] of plan.steps.entries()) {
    heading(`${at + 1}. ${describeStep(step)}`);
    await RUN[step.operation](life, step.arguments as never);
    await testClaims({ ...step, testsBackup: step.testsBackup || at === plan.steps.length - 1 });
  }
  const { length } = life.workload.locks.holds;
  await cluster.eventually("the lock is granted again", () =>
    life.workload.locks.holds.length > length ? undefined : "it is not",
  );
  claims.testLocks(life);
}

async function testClaims({ kills, testsBackup }: Pick<Step, "kills" | "testsBackup">): Promise<void> {
  console.log(`konsul cluster wait --voters ${cluster.servers.length}`);
  if (kills === undefined) await claims.untilHealthy(cluster);
  else await claims.testTolerance(life, kills);
  await claims.testWrites(life);
  await claims.testServices(life);
  claims.testLocks(life);
  await life.link.test();
  if (testsBackup) await claims.testBackup(life);
}

/** A cluster that does not become healthy may also have lost writes, which is worse. */
async function diagnose(cause: Error): Promise<string[]> {
  const found = [cause.message];
  if (!cause.message.includes("until the cluster is healthy")) return found;
  const status = await cluster.status();
  if (status === undefined) return found;
  await claims.testWrites(life, [cluster.hostOf(status.leader)!]).catch(({ message }) => found.push(message));
  return found;
}

function heading(text: string): void {
  console.log(`\n## ${new Date().toISOString().slice(11, 19)} ${text}`);
}
