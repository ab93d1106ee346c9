// Counts the objects that one operation allocates. Unlike time, the count repeats on a busy machine.
// Usage: bun test/bench/allocations.ts [NAME [COUNT]], with `STEADY` of environment.ts in the environment.
// For instructions, run one NAME under `valgrind --tool=cachegrind --cache-sim=no` with COUNT 0 and 10000, and subtract.
import { join } from "node:path";
import { frame, GRPC } from "../../src/api/etcd/body.ts";
import { PutRequest } from "../../src/api/etcd/messages.ts";
import { encode } from "../../src/api/etcd/protobuf.ts";
import { LightRequest } from "../../src/api/http/index.ts";
import { ByteWriter, utf8 } from "../../src/base/index.ts";
import { createKonsulFsm, encodeCommand } from "../../src/fsm/index.ts";
import { Recorder } from "../../src/history/recorder.ts";
import { chainAfter } from "../../src/raft/index.ts";
import { writeOperations } from "../../src/storage/persist-codec.ts";
import { readMessage, writeMessage } from "../../src/transport/message-codec.ts";
import { say } from "./bench.ts";
import { addRole, addToken, openApp, WITH_ACLS } from "./in-memory-app.ts";
import { objectCount } from "./object-count.ts";

const [only, givenCount] = process.argv.slice(2);
const COUNT = Number(givenCount ?? 2000);
const WARM_UP = givenCount === undefined ? 4000 : 15_000;
const BATCH = 50;
const NAMES = Array.from(
  { length: givenCount === undefined ? 1000 : 10_000 },
  (_, at) => `k${String(at).padStart(5, "0")}`,
);
const KEYS = NAMES.map(utf8);
const value = new Uint8Array(100).fill(118);
const nothing = () => undefined;

const set = (key) => ({ kind: "kv-set", key, value, flags: 0n });
const etcdPut = (key) => {
  const operation = { kind: "put", put: { key, value, lease: "", wantsBefore: false } };
  return { kind: "etcd-txn", comparisons: [], success: [operation], failure: [] };
};

/** What the servers do with a command, without I/O: encode, chain, send, receive, persist, apply, record the history. */
function throughLog(commandOf) {
  const [fsm, out] = [createKonsulFsm(), new ByteWriter(65_536)];
  const clock = { now: () => 0, wall: () => 1, defer: nothing };
  fsm.changes.onChange(nothing);
  fsm.follow(new Recorder({ clock, known: 0, onBatch: nothing, onInstalled: nothing }));
  // The first command of cluster version 3 makes the state count versions.
  fsm.apply({ index: 1, term: 1, kind: "command", time: 0, data: encodeCommand(etcdPut(KEYS[0])) });
  let [index, chain] = [1, 0];
  return () => {
    const [entries, prevIndex] = [[], index];
    while (entries.length < BATCH) {
      const data = encodeCommand(commandOf(KEYS[(++index * 7919) % KEYS.length]));
      const entry = { index, term: 1, kind: "command", time: 0, data, chain: 0 };
      entry.chain = chain = chainAfter(chain, entry);
      entries.push(entry);
    }
    const append = { kind: "append", term: 1, prevIndex, prevTerm: 1, prevChain: 0, commit: 0, round: 0, session: 0 };
    writeMessage(out.restart(), { ...append, entries });
    const received = readMessage(out.reader(), {}).entries;
    writeOperations(out.restart(), [{ ticket: 1, append: received }]);
    for (const entry of received) fsm.apply(entry);
  };
}

const SERVED = { KONSUL_ETCD_PORT: "2379", KONSUL_DNS_PORT: "0" };
const AUDITED = { ...WITH_ACLS, KONSUL_AUDIT_FILE: "/dev/null" };

/**
 * A whole request to a single server in memory, from the request object to the response. With ACLs, its token has a
 * role for the prefix of the keys.
 */
async function throughApi(sender, environment = {}) {
  const app = await openApp(join(import.meta.dir, "../.."), { ...SERVED, ...environment });
  const token = {};
  if ("KONSUL_ACL_ENABLED" in environment) {
    await addRole(app, "app");
    token["authorization"] = `Bearer ${await addToken(app, "app")}`;
  }
  const batch = async (send) => {
    const responses = await Promise.all(NAMES.slice(0, BATCH).map((name) => send(app, name)));
    if (responses.some(({ status }) => status !== 200)) throw new Error("A request failed");
  };
  await batch(nativeWrite(token));
  const send = sender(token);
  return async () => batch(send);
}

function nativeWrite(token) {
  const init = { method: "PUT", body: value, headers: { ...token, "content-length": String(value.length) } };
  return (app, name: string) => app.fetch(new Request(`http://localhost/kv/app/${name}`, init));
}

const nativeRead = (query: string) => (token) => {
  const init = { headers: token };
  return (app, name: string) => app.fetch(new Request(`http://localhost/kv/app/${name}${query}`, init));
};

const PUT = frame(encode(PutRequest, { key: utf8("app/k"), value }));
const grpcPut = (token) => (app) => {
  const headers = { ...token, "content-type": GRPC, "content-length": String(PUT.length) };
  return app.fetchLight(new LightRequest("http://localhost/v3/kv/put", headers, PUT), { requestIP: nothing });
};

const OPERATIONS = {
  "log-write": async () => throughLog(set),
  "log-etcd-put": async () => throughLog(etcdPut),
  write: async () => throughApi(nativeWrite),
  read: async () => throughApi(nativeRead("")),
  "consistent-read": async () => throughApi(nativeRead("?consistent")),
  "etcd-put": async () => throughApi(grpcPut),
  "acl-write": async () => throughApi(nativeWrite, WITH_ACLS),
  "acl-consistent-read": async () => throughApi(nativeRead("?consistent"), WITH_ACLS),
  "acl-etcd-put": async () => throughApi(grpcPut, WITH_ACLS),
  "audited-write": async () => throughApi(nativeWrite, AUDITED),
  "audited-consistent-read": async () => throughApi(nativeRead("?consistent"), AUDITED),
};

/** Counting would spoil a count of instructions. */
const objects = () => (process.env["LD_PRELOAD"]?.includes("valgrind") ? 0 : objectCount());

async function countHere(name: string) {
  const runBatch = await OPERATIONS[name]();
  for (let done = 0; done < WARM_UP; done += BATCH) await runBatch();
  const before = objects();
  for (let done = 0; done < COUNT; done += BATCH) await runBatch();
  return { [name]: Math.round(((objects() - before) / COUNT) * 10) / 10 };
}

// Each has its own process, or the timers of one operation's server would count for the next.
const counts = only === undefined ? {} : await countHere(only);
for (const name of only === undefined ? Object.keys(OPERATIONS) : [])
  Object.assign(counts, await Bun.$`${process.execPath} ${import.meta.path} ${name}`.json());
say(JSON.stringify(counts));
process.exit(0);
