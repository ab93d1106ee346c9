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
import { mirror } from "./mirror.ts";
import { newLeader } from "./new-leader.ts";
import { mistakes, options, unknownFlags, type Flag } from "./options.ts";
import { pastCosts } from "./past-costs.ts";
import { past } from "./past.ts";
import { reaction } from "./reaction.ts";
import { requests } from "./requests.ts";
import { revert } from "./revert.ts";
import { prototype } from "./prototype.ts";
import { security } from "./security.ts";
import { sharedLists } from "./shared-lists.ts";
import { rest } from "./rest.ts";
import { restore } from "./restore.ts";
import { snapshot } from "./snapshot.ts";
import { startup } from "./startup.ts";
import { steady } from "./steady.ts";
import { buildKonsul, warnOfMemoryDisk } from "./tools.ts";
import { storedCatalog } from "./stored-catalog.ts";
import { tracing } from "./tracing.ts";
import { ttl } from "./ttl.ts";
import { watchers } from "./watchers.ts";

const TIMED: readonly Flag[] = ["rounds", "seconds", "warm-up"];
const RIVAL: readonly Flag[] = ["open", ...TIMED];

/** Each benchmark, with the flags that it understands. */
const ALL: readonly (readonly [Bench, readonly Flag[]])[] = [
  [startup, []],
  [idle, ["open"]],
  [rest, ["seconds", "warm-up"]],
  [ttl, ["rounds"]],
  [failover, ["open"]],
  [againstEtcd, RIVAL],
  [againstReleases, TIMED],
  [security, TIMED],
  [grpc, RIVAL],
  [etcdApi, RIVAL],
  [etcdCalls, RIVAL],
  [requests, [...RIVAL, "peer", "sync-delay", "neighbour"]],
  [steady, RIVAL],
  [reaction, RIVAL],
  [prototype, TIMED],
  [floor, RIVAL],
  [handedWrites, TIMED],
  [localReads, TIMED],
  [consulApi, TIMED],
  [footprint, ["open", "rounds", "seconds"]],
  [snapshot, TIMED],
  [restore, ["seconds"]],
  [continuousBackup, TIMED],
  [growth, TIMED],
  [heartbeats, ["seconds"]],
  [expiry, []],
  [newLeader, ["rounds", "seconds"]],
  [past, ["rounds"]],
  [pastCosts, ["rounds"]],
  [revert, []],
  [watchers, []],
  [sharedLists, ["rounds"]],
  [machines, ["seconds"]],
  [storedCatalog, ["rounds"]],
  [logins, ["rounds", "seconds"]],
  [tracing, []],
  [dns, TIMED],
  [datacenters, TIMED],
  [mirror, ["rounds"]],
];

const USAGE = `bun run bench [NAME...] [FLAG...]

--open           compare without TLS, authentication, audit log and backup
--rounds N       how often each figure is taken (5); the figure is the median
--seconds S      of one load (3)
--warm-up S      seconds of load before the first figure (45)
--peer VERSION   compare with this release of Konsul, such as 1.1.0, instead of etcd and Consul
--sync-delay MS  add this time to every sync of the servers of both systems; needs cc and Linux 5.19
--neighbour N    let another application send N small writes a second, such as 10 or 0.2, and print their latency

Every selected benchmark must take every flag. ROUNDS, SECONDS and WARM_UP in the environment apply to those that do.
Without a name all of them run one after the other, which takes most of an hour:

${ALL.map(([bench, flags]) => describe(bench, flags)).join("\n")}`;

process.exitCode = await main();

async function main(): Promise<number> {
  if (options.isHelpWanted) {
    say(USAGE);
    return 0;
  }
  const unknown = options.wanted.filter((name) => !ALL.some(([bench]) => bench.name === name));
  const selected = ALL.filter(([{ name }]) => options.wanted.length === 0 || options.wanted.includes(name));
  const wrong = [
    ...mistakes(),
    ...unknown.map((name) => `There is no benchmark "${name}"`),
    ...selected.flatMap(([{ name }, flags]) => unknownFlags(options, name, flags)),
  ];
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
  for (const [bench] of selected) if (!(await hasRun(bench))) code = 1;
  return code;
}

function describe({ name, summary }: Bench, flags: readonly Flag[]): string {
  const taken = flags.length === 0 ? "" : `\n${" ".repeat(13)}${flags.map((flag) => `--${flag}`).join(" ")}`;
  return `${name.padEnd(12)} ${summary}${taken}`;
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
