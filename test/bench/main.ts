import { cleanUp } from "../e2e/agent-process.ts";
import { againstEtcd } from "./against-etcd.ts";
import { againstReleases } from "./against-releases.ts";
import { complain, say, type Bench } from "./bench.ts";
import { leaveNothingBehind, wasCutShort } from "./cut.ts";
import { consulApi } from "./consul-api.ts";
import { continuousBackup } from "./continuous-backup.ts";
import { datacenters } from "./datacenters.ts";
import { dns } from "./dns.ts";
import { etcdApi } from "./etcd-api.ts";
import { expiry } from "./expiry.ts";
import { failover } from "./failover.ts";
import { floor } from "./floor.ts";
import { footprint } from "./footprint.ts";
import { growth } from "./growth.ts";
import { etcdCalls } from "./etcd-calls.ts";
import { grpc } from "./grpc.ts";
import { idle } from "./idle.ts";
import { heartbeats } from "./heartbeats.ts";
import { handedWrites } from "./handed-writes.ts";
import { localReads } from "./local-reads.ts";
import { logins } from "./logins.ts";
import { machines } from "./machines.ts";
import { mistakes, options } from "./options.ts";
import { past } from "./past.ts";
import { reaction } from "./reaction.ts";
import { requests } from "./requests.ts";
import { revert } from "./revert.ts";
import { prototype } from "./prototype.ts";
import { security } from "./security.ts";
import { sharedLists } from "./shared-lists.ts";
import { restore } from "./restore.ts";
import { snapshot } from "./snapshot.ts";
import { startup } from "./startup.ts";
import { steady } from "./steady.ts";
import { buildKonsul, warnOfMemoryDisk } from "./tools.ts";
import { tracing } from "./tracing.ts";
import { watchers } from "./watchers.ts";

const ALL: readonly Bench[] = [
  startup,
  idle,
  failover,
  againstEtcd,
  againstReleases,
  security,
  grpc,
  etcdApi,
  etcdCalls,
  requests,
  steady,
  reaction,
  prototype,
  floor,
  handedWrites,
  localReads,
  consulApi,
  footprint,
  snapshot,
  restore,
  continuousBackup,
  growth,
  heartbeats,
  expiry,
  past,
  revert,
  watchers,
  sharedLists,
  machines,
  logins,
  tracing,
  dns,
  datacenters,
];

const USAGE = `bun run bench [NAME...] [--open] [--rounds N] [--seconds S] [--warm-up S]

--open     compare with etcd without TLS, authentication, audit log and backup
--rounds   how often each figure is taken (5); the figure is the median
--seconds  of one load (3)
--warm-up  seconds of load before the first figure (45)

Without a name all of them run one after the other, which takes most of an hour:

${ALL.map(({ name, summary }) => `${name.padEnd(12)} ${summary}`).join("\n")}`;

process.exitCode = await main();

async function main(): Promise<number> {
  if (options.isHelpWanted) {
    say(USAGE);
    return 0;
  }
  const unknown = options.wanted.filter((name) => !ALL.some((bench) => bench.name === name));
  const wrong = [...mistakes(), ...unknown.map((name) => `There is no benchmark "${name}"`)];
  if (wrong.length > 0) {
    complain(`${wrong.join("\n")}\n\n${USAGE}`);
    return 2;
  }
  leaveNothingBehind();
  const build = buildKonsul();
  if (build === undefined) return 1;
  say(build);
  warnOfMemoryDisk();
  let code = 0;
  for (const bench of ALL) {
    if (options.wanted.length > 0 && !options.wanted.includes(bench.name)) continue;
    if (!(await hasRun(bench))) code = 1;
  }
  return code;
}

/** A failed benchmark does not stop the others. */
async function hasRun(bench: Bench): Promise<boolean> {
  try {
    await bench.run();
    return true;
  } catch (cause) {
    if (!wasCutShort()) complain(`${bench.name}: FAILED: ${cause instanceof Error ? cause.message : String(cause)}`);
    return false;
  } finally {
    await cleanUp();
  }
}
