// The clients that test the claims while an agent is sick. A key and a service's port count up, and every agent is read.
import { dnsPorts } from "./claims.ts";
import type { Cluster, Reply } from "./cluster.ts";
import { DIRECT_CALLS, PULSE, type DirectCall } from "./direct-calls.ts";
import { ACL_STALE_MS, type Host } from "./host.ts";
import { CounterLedger } from "./ledger.ts";
import { Watcher } from "./watcher.ts";

const [KEY, SERVICE] = [`/kv/${PULSE}`, `/services/${PULSE}`];
const ROUND_MS = 700;
const STALE_MS = 1_000;
/** An agent cannot know how long a message was under way, nor a leader that it was replaced during its lease. */
const TRANSIT_MS = 2_000;
/** So many rounds of direct calls must succeed in a row. An election on a busy machine may fail any one. */
const STEADY_ROUNDS = 3;
const RULES = [
  { resource: "kv", prefix: PULSE, capabilities: ["read", "write"] },
  { resource: "service", prefix: PULSE, capabilities: ["read"] },
];

/** No value is written twice in a seed. */
let serial = 0;

export class Probes {
  readonly #cluster: Cluster;
  /** The one agent that is worse off than the others, if there is one. */
  readonly #sick: Host | undefined;
  readonly #healthyServers: readonly Host[];
  readonly #key = new CounterLedger();
  readonly #port = new CounterLedger();
  readonly #watchers = new Map<Host, Watcher>();
  /** The latest problem of each request at each agent. */
  readonly #problems = new Map<string, string>();
  #token = { secret: "", accessor_id: "" };
  /** The token of the direct calls, which is never deleted. */
  #lastingSecret = "";
  #isStopped = false;

  constructor(cluster: Cluster, sick?: Host) {
    [this.#cluster, this.#sick] = [cluster, sick];
    this.#healthyServers = cluster.servers.filter((server) => server !== sick);
  }

  /** Before the fault: every agent has accepted the token, and the watches are open. */
  async prepare(): Promise<void> {
    const cluster = this.#cluster;
    await cluster.callUntilDone(cluster.servers, `PUT /acl/policies/${PULSE}`, { rules: RULES });
    this.#lastingSecret = (
      await cluster.callUntilDone(cluster.servers, "POST /acl/tokens", { policies: [PULSE] })
    ).secret;
    this.#token = await cluster.callUntilDone(cluster.servers, "POST /acl/tokens", { policies: [PULSE] });
    await cluster.eventually("the first pulse is written", async () => this.#write(cluster.servers));
    for (const agent of cluster.agents)
      for (const path of [KEY, SERVICE])
        await cluster.eventually(`${agent.name} accepts the token for ${path}`, async () =>
          failureOf(await cluster.call(agent, `GET ${path}`, undefined, this.#token.secret)),
        );
    const lists = cluster.apps.map((app) => [app]);
    if (this.#sick?.isServer) lists.push([this.#sick, ...this.#healthyServers]);
    for (const hosts of lists) this.#watchers.set(hosts[0], new Watcher(cluster, hosts, PULSE));
    for (const [{ name }, watcher] of this.#watchers)
      await cluster.eventually(`the watch at ${name} is open`, () => (watcher.isOpen ? undefined : watcher.state), 50);
  }

  /** "A response says how old it is": until `stop`, none is older than its limit or its header. */
  start(): void {
    this.#cluster.say(`curl '${KEY}?max_stale=${STALE_MS}ms' ${SERVICE}    # at every agent, while both change`);
    this.#repeat(async () => this.#write(this.#healthyServers.filter(({ isRunning }) => isRunning)));
    for (const agent of this.#cluster.agents) {
      this.#repeat(async () => this.#testAge(agent, `${KEY}?max_stale=${STALE_MS}ms`));
      this.#repeat(async () => this.#testAge(agent, SERVICE));
    }
  }

  /** "A token is revoked": from `acl.max_stale` until `stop`, no agent accepts it. */
  async testRevocation(): Promise<void> {
    const [cluster, servers, { secret, accessor_id }] = [this.#cluster, this.#healthyServers, this.#token];
    cluster.say(`konsul acl token delete ${accessor_id}`);
    await cluster.eventually("the token is deleted", async () => {
      const reply = await cluster.call(servers[serial % servers.length], `DELETE /acl/tokens/${accessor_id}`);
      return reply.status === 404 ? undefined : failureOf(reply);
    });
    const deletedAt = performance.now();
    await Bun.sleep(ACL_STALE_MS + TRANSIT_MS);
    for (const agent of cluster.agents)
      for (const path of agent.isServer ? [KEY] : [KEY, SERVICE])
        this.#repeat(async () => {
          const afterMs = Math.round(performance.now() - deletedAt);
          const { status } = await cluster.call(agent, `GET ${path}`, undefined, secret);
          if (status === 200)
            this.#problems.set(`${agent.name} accepts a deleted token for ${path}`, `after ${afterMs} ms`);
        });
  }

  /** "A healthy majority serves everybody": DNS, the watches and a write at these client agents reflect a new change. */
  async testChange(apps: readonly Host[]): Promise<void> {
    const [cluster, sick, before] = [this.#cluster, this.#sick, serial];
    cluster.say(`dig -p 8600 ${PULSE}.service.consul SRV; konsul kv watch ${PULSE}; konsul kv put probe 1`);
    const failures: string[] = [];
    const expect = async (what: string, problem: () => Promise<string | undefined>) =>
      cluster.eventually(what, problem).catch(({ message }) => void failures.push(message));
    const lookUps = apps.map(async (app) =>
      expect(`the DNS of ${app.name} has a port above ${before}`, async () => {
        const found = await dnsPorts(app, PULSE);
        return Number(found) > before ? undefined : found;
      }),
    );
    const writes = apps
      .filter((app) => app !== sick)
      .map(async (app) => expect(`${app.name} writes and reads a key`, async () => this.#writeAndRead(app)));
    const watches = [...apps, ...(sick?.isServer ? [sick] : [])].map(async (host) =>
      expect(`the watch that began at ${host.name} has a value above ${before}`, async () => {
        const { values, state } = this.#watchers.get(host)!;
        return values.some((value) => value > before) ? undefined : `${values.at(-1)}, ${state}`;
      }),
    );
    await Promise.all([...lookUps, ...writes, ...watches]);
    if (failures.length > 0) throw new Error(failures.join("\n- "));
  }

  /** "Every server serves its callers": each API and DNS reflect a new change, several times in a row. */
  async testServing(server: Host): Promise<void> {
    const before = serial;
    this.#cluster.say(`curl ${server.api}/{kv,v1/kv,v3/kv}/…; dig @${server.address}    # with an ordinary token`);
    await this.#cluster.eventually(`${server.name} serves each API and DNS`, async () => {
      for (let round = 0; round < STEADY_ROUNDS; round++) {
        const [port, failures] = await Promise.all([dnsPorts(server, PULSE), this.#callEachApi(server, before)]);
        if (!(Number(port) >= before)) failures.push(`DNS has ${port}, not ${before}`);
        if (failures.length > 0) return failures.join("; ");
      }
      return undefined;
    });
  }

  /** A server that cannot reach the leader in time may fail calls. Its responses must be true, and its DNS goes on. */
  async testCutOff(server: Host): Promise<void> {
    this.#repeat(async () => this.#callEachApi(server, 0));
    await testLastPort(this.#cluster, server);
  }

  /** Returns what was found. */
  stop(): string[] {
    this.#isStopped = true;
    for (const [{ name }, watcher] of this.#watchers) {
      watcher.close();
      const missed = this.#key.missedBy(watcher.values, watcher.openedAt);
      if (missed.length > 0) this.#problems.set(`The watch that began at ${name} has a gap`, missed.join());
    }
    return [...this.#problems].map(([what, detail]) => `${what}: ${detail}`);
  }

  async #write(servers: readonly Host[]): Promise<string | undefined> {
    const [value, sentAt] = [++serial, performance.now()];
    const send = async (ledger: CounterLedger, request: string, body: string | object) => {
      const reply = await this.#cluster.call(servers[value % servers.length], request, body);
      if (reply.status === 200) ledger.acknowledge({ value, sentAt, acknowledgedAt: performance.now() });
      return failureOf(reply);
    };
    const instance = { Node: PULSE, Address: "192.0.2.2", Service: { Service: PULSE, Port: value } };
    const failures = await Promise.all([
      send(this.#key, `PUT ${KEY}`, String(value)),
      send(this.#port, "PUT /v1/catalog/register", instance),
    ]);
    return failures.find(Boolean);
  }

  async #writeAndRead(app: Host): Promise<string | undefined> {
    const written = await this.#cluster.call(app, "PUT /kv/probe", "1");
    if (written.status !== 200) return failureOf(written);
    return failureOf(await this.#cluster.call(app, `GET /kv/probe?min_index=${written.body.modify_index}`));
  }

  /** Returns the failures. A read fails if its counter is below `counterMin`. */
  async #callEachApi(server: Host, counterMin: number): Promise<string[]> {
    const send = async ({ request, body, counterIn, isLinearizable }: DirectCall): Promise<string[]> => {
      const sentAt = performance.now();
      const reply = await this.#cluster.call(server, request, body, this.#lastingSecret);
      const failure = failureOf(reply);
      if (counterIn !== undefined && failure?.includes("space exceeded"))
        this.#problems.set(`${server.name} needs disk space for ${request}`, failure);
      if (failure !== undefined) return [`${request}: ${failure}`];
      if (counterIn === undefined) return [];
      const counter = Number(counterIn(reply.body));
      if (isLinearizable && this.#key.ageMs(counter, sentAt) > 0)
        this.#problems.set(`${server.name} returns a replaced value for ${request}`, new Date().toISOString());
      return counter >= counterMin ? [] : [`${request} has ${counter}, not ${counterMin}`];
    };
    return (await Promise.all(DIRECT_CALLS.map(send))).flat();
  }

  async #testAge(agent: Host, path: string): Promise<void> {
    const sentAt = performance.now();
    const { status, body, headers } = await this.#cluster.call(agent, `GET ${path}`);
    if (status !== 200) return;
    const saidMs = Number(headers!.get("X-Konsul-Last-Contact"));
    const [ageMs, limitMs] =
      path === SERVICE
        ? [this.#port.ageMs(body.instances[0]?.port, sentAt), saidMs]
        : [this.#key.ageMs(Number(body.value), sentAt), Math.min(saidMs, STALE_MS)];
    if (ageMs <= limitMs + TRANSIT_MS) return;
    const detail = `at least ${Math.round(ageMs)} ms old, and said ${saidMs} ms, at ${new Date().toISOString()}`;
    this.#problems.set(`${agent.name} understates the age of ${path}`, detail);
  }

  #repeat(round: () => Promise<unknown>): void {
    if (!this.#isStopped) void round().then(() => setTimeout(() => this.#repeat(round), ROUND_MS));
  }
}

/** DNS goes on without a leader. */
export async function testLastPort(cluster: Cluster, agent: Host): Promise<void> {
  await cluster.eventually(`the DNS of ${agent.name} still has ${PULSE}`, async () => {
    const found = await dnsPorts(agent, PULSE);
    return /^\d+$/.test(found) ? undefined : found;
  });
}

function failureOf({ status, body }: Reply): string | undefined {
  return status === 200 ? undefined : `${status} ${body.message}`;
}
