// The cost of a request to a single server in memory whose tokens are all used in turn, while logins go on.
// Usage: bun test/bench/many-tokens.ts TOKENS ROLES. It prints the CPU time of a request, and with `STEADY` of
// environment.ts in the environment its objects instead.
import { join } from "node:path";
import { spyOn } from "bun:test";
import { hashSecret } from "../../src/app/index.ts";
import { Replica } from "../../src/replica/index.ts";
import { createKey, pemOf, signJwt } from "../jwt-provider.ts";
import { percentile, say } from "./bench.ts";
import { addRole, manage, openApp, WITH_ACLS } from "./in-memory-app.ts";
import { objectCount } from "./object-count.ts";

const [tokenCount, roleCount] = process.argv.slice(2).map(Number);
const REQUESTS = 20_000;
const BATCH = 50;
const REQUESTS_PER_LOGIN = 500;
const TIMED_ROUNDS = 15;
const VALUE = "v".repeat(100);
const countsObjects = process.env["BUN_JSC_useGC"] === "0";
/** A stall of the machine looks like a pause of the writes, and would add a snapshot of all tokens to the count. */
const NO_SNAPSHOTS = { KONSUL_RAFT_SNAPSHOT_LOG_BYTES: "1024GiB", KONSUL_RAFT_SNAPSHOT_THRESHOLD: "1000000000" };

const writes = spyOn(Replica.prototype, "write");
const settings = { ...WITH_ACLS, ...(countsObjects && NO_SNAPSHOTS), KONSUL_DNS_PORT: "0" };
const app = await openApp(join(import.meta.dir, "../.."), settings);
const [replica] = writes.mock.contexts;
writes.mockRestore();
const roleOf = (at: number): string => `role-${at % roleCount}`;
const inBatches = async (count: number, one: (at: number) => unknown) => {
  for (let from = 0; from < count; from += BATCH)
    await Promise.all(Array.from({ length: Math.min(BATCH, count - from) }, async (_, at) => one(from + at)));
};

await inBatches(roleCount, async (at) => {
  await addRole(app, roleOf(at));
  await manage(app, `PUT /kv/${roleOf(at)}/k`, { value: VALUE });
});

const key = createKey("EdDSA");
const config = { JWTValidationPubKeys: [pemOf(key)], BoundAudiences: ["konsul"], JWTSupportedAlgs: ["EdDSA"] };
await manage(app, "PUT /v1/acl/auth-method", { Name: "jobs", Type: "jwt", Config: config });
await manage(app, "PUT /v1/acl/binding-rule", { AuthMethod: "jobs", BindType: "role", BindName: roleOf(0) });

// Without a collector, so many logins through the API would take gigabytes.
const tokens = Array.from({ length: tokenCount }, () => crypto.randomUUID());
const { acl } = replica.fsm;
const login = { kind: "acl-login", method: "jobs", revision: acl.methodRevision("jobs"), tokensMax: tokenCount };
const plain = { subject: "job", node: "", nodeId: "", description: "", policies: [], expiresAt: 0, detail: "{}" };
await inBatches(tokenCount, async (at) => {
  const own = {
    accessor: crypto.randomUUID(),
    secretHash: hashSecret(tokens[at]),
    roles: [acl.roleNamed(roleOf(at)).id],
  };
  await replica.write({ ...login, ...plain, ...own });
});
let loginCount = 0;

/** The new token takes the place of one with the same role. */
async function logIn(): Promise<void> {
  const iat = Math.floor(Date.now() / 1000);
  const jwt = signJwt(key, { sub: `job-${(loginCount += 1)}`, aud: "konsul", iat, exp: iat + 3600 });
  tokens[0] = (await manage(app, "POST /v1/acl/login", { AuthMethod: "jobs", BearerToken: jwt })).SecretID;
}

/** Writes and linearizable reads take turns. */
async function request(at: number): Promise<void> {
  const url = `http://localhost/kv/${roleOf(at % tokenCount)}/k`;
  const headers = { "x-konsul-token": tokens[at % tokenCount], "content-length": String(VALUE.length) };
  const { status } = await app.fetch(
    at % 2 === 0
      ? new Request(url, { method: "PUT", headers, body: VALUE })
      : new Request(`${url}?consistent`, { headers }),
  );
  if (status !== 200) throw new Error(`A request failed with ${status}`);
  if (at % REQUESTS_PER_LOGIN === 0) await logIn();
}

/** What a round of requests adds to the measure, for each of them. */
async function costBy(measure: () => number): Promise<number> {
  const before = measure();
  await inBatches(REQUESTS, request);
  return Math.round(((measure() - before) / REQUESTS) * 10) / 10;
}

// The first use of a token resolves it.
await costBy(() => 0);
if (countsObjects) say(JSON.stringify({ objects: await costBy(objectCount) }));
else {
  const rounds = [];
  const cpuMicros = (): number => process.cpuUsage().user + process.cpuUsage().system;
  while (rounds.length < TIMED_ROUNDS) rounds.push(await costBy(cpuMicros));
  say(JSON.stringify({ cpuMicros: percentile(rounds, 0.5) }));
}
process.exit(0);
