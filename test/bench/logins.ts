import { createSystemClock } from "../../src/agent/system-clock.ts";
import { hashSecret } from "../../src/app/index.ts";
import { pause } from "../../src/base/index.ts";
import { createKey, pemOf, signJwt } from "../jwt-provider.ts";
import { percentile, say, type Bench } from "./bench.ts";
import { cpuOf } from "./cpu.ts";
import { Fleet } from "./fleet/fleet.ts";
import type { PlayedMachine } from "./fleet/played-machine.ts";
import { record } from "./history.ts";
import { rounds, seconds, setting } from "./options.ts";
import { startKonsul, type RunningKonsul } from "./systems.ts";

const MACHINES = setting("MACHINES", 1_000);
const FEW = 10;
const LOGINS_A_SECOND = 50;
/** Until all machines have a connection in reserve. */
const SETTLE_MS = 15_000;

const clock = createSystemClock();
let repeatedCount = 0;

/** An election would be measured, too. */
const PATIENT_FLAGS = ["--heartbeat-timeout=10s", "--election-timeout=10s", "--leader-lease-timeout=10s"];

/** What a login costs the servers, with few client agents and with many. */
export const logins: Bench = {
  name: "logins",
  summary: "CPU time of three servers for a login and its logout, with 10 and with 1,000 client agents; MACHINES=1000",
  run: async () => {
    const [few, many] = [await costWith(FEW), await costWith(MACHINES)];
    say(`logins: ${MACHINES} client agents cost ${(many / few).toFixed(2)} times what ${FEW} do (aim: 2)`);
    if (repeatedCount > 0) say(`logins: ${repeatedCount} requests were repeated, so this machine was too busy`);
    record("logins", { machines: MACHINES, few, many });
  },
};

/** In ms of all servers, beyond what they need at rest. */
async function costWith(count: number): Promise<number> {
  const flags = ["--join-token=agents", "--acl-enabled", "--acl-default-policy=allow"];
  const servers = await startKonsul(3, [...flags, ...PATIENT_FLAGS]);
  const fleet = new Fleet(clock);
  try {
    const jwt = await createMethod(await servers.leader());
    await fleet.join(servers.joinAddresses.split(","), count);
    // Each machine has a token in its cache, and a blocking query at its server.
    for (const machine of fleet.machines) await logIn(machine, jwt);
    fleet.watchKeys(1);
    await churn(fleet, jwt, SETTLE_MS);
    const [costs, ms] = [[] as number[], seconds(10) * 1000];
    for (let round = 0; round < rounds(3); round += 1) {
      const rest = await coresDuring(servers, async () => pause(clock, ms));
      const began = performance.now();
      const busy = await coresDuring(servers, async () => churn(fleet, jwt, ms));
      costs.push(((busy - rest) * (performance.now() - began)) / ((ms / 1000) * LOGINS_A_SECOND));
    }
    say(`logins: ${count} client agents: ${costs.map((cost) => cost.toFixed(2)).join(", ")} ms for each`);
    return percentile(costs, 0.5);
  } finally {
    fleet.stop();
    await servers.stop();
  }
}

/** Returns a JWT that the method accepts. */
async function createMethod(url: string): Promise<string> {
  const key = createKey();
  const { secret } = Object(await (await fetch(`${url}/acl/bootstrap`, { method: "POST" })).json());
  const put = async (path: string, body: object): Promise<void> => {
    const request = { method: "PUT", headers: { "x-konsul-token": secret }, body: JSON.stringify(body) };
    const response = await fetch(`${url}/v1/acl/${path}`, request);
    if (!response.ok) throw new Error(`${path}: ${await response.text()}`);
  };
  await put("role", { Name: "jobs", ServiceIdentities: [{ ServiceName: "web" }] });
  await put("auth-method", {
    Name: "jobs",
    Type: "jwt",
    Config: { JWTValidationPubKeys: [pemOf(key)], BoundAudiences: ["konsul"] },
  });
  await put("binding-rule", { AuthMethod: "jobs", BindType: "role", BindName: "jobs" });
  const iat = Math.floor(Date.now() / 1000);
  return signJwt(key, { sub: "job", aud: "konsul", iat, exp: iat + 3600 });
}

/** The machines take turns. */
async function churn({ machines }: Fleet, jwt: string, forMs: number): Promise<void> {
  const [begin, all] = [clock.now(), [] as Promise<unknown>[]];
  while (all.length < (forMs / 1000) * LOGINS_A_SECOND) {
    const machine = machines[all.length % machines.length];
    all.push(
      logIn(machine, jwt).then(async (secret) => post(machine, "logout", { headers: { "x-konsul-token": secret } })),
    );
    await pause(clock, begin + (all.length * 1000) / LOGINS_A_SECOND - clock.now());
  }
  await Promise.all(all);
}

/** The agent fetches the token's permissions, as it does at the first use. Returns the secret. */
async function logIn(machine: PlayedMachine, jwt: string): Promise<string> {
  const body = JSON.stringify({ AuthMethod: "jobs", BearerToken: jwt });
  const { SecretID: secret } = Object(
    await post(machine, "login", { body, headers: { "content-length": `${body.length}` } }),
  );
  while (!(await machine.acl.resolve(hashSecret(secret)))) await pause(clock, 100);
  return secret;
}

/** On a busy machine, agents leave their servers, and leaders change. A repeated logout finds no token. */
async function post(machine: PlayedMachine, path: string, init: RequestInit): Promise<unknown> {
  for (let isRepeated = false; ; isRepeated = true) {
    const outcome = await machine.ask(`/v1/acl/${path}`, { method: "POST", ...init });
    const response = outcome.kind === "answer" ? outcome.response : undefined;
    if (response?.ok === true) return response.json();
    if (isRepeated && path === "logout" && response?.status === 403) return undefined;
    if (response !== undefined && response.status < 503) throw new Error(`${path}: ${await response.text()}`);
    repeatedCount += 1;
    await pause(clock, 100);
  }
}

async function coresDuring(servers: RunningKonsul, work: () => Promise<void>): Promise<number> {
  const cpu = (): number => servers.pids().reduce((sum, pid) => sum + cpuOf(pid), 0);
  const [before, at] = [cpu(), performance.now()];
  await work();
  return (cpu() - before) / ((performance.now() - at) / 1000);
}
