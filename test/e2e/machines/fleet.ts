import { cpSync } from "node:fs";
import { join } from "node:path";
import { launchAgent, temporaryFolder, type AgentProcess } from "../agent-process.ts";
import { createNetwork, type Network } from "../network.ts";
import { until } from "../../until.ts";

const SERVERS = 3;
/** All hosts share one computer, which may be late: that alone should end nothing. */
const PATIENT = ["--heartbeat-timeout=2s", "--election-timeout=2s", "--leader-lease-timeout=2s", "--agents-ttl=15s"];

/** A host with an agent of its own. */
export class Host {
  readonly name: string;
  readonly address: string;
  readonly url: string;
  readonly folder: string;
  readonly #network: Network;
  readonly #at: number;
  readonly #flags: readonly string[];
  #process: Omit<AgentProcess, "url"> | undefined;
  #earlierLog = "";

  constructor(network: Network, at: number, { name, flags }: { name: string; flags: readonly string[] }) {
    [this.#network, this.#at, this.#flags, this.name] = [network, at, flags, name];
    this.address = network.address(at);
    this.url = `http://${this.address}:8888`;
    this.folder = join(temporaryFolder(), "data");
  }

  start(): void {
    const own = [`--node-name=${this.name}`, `--host=${this.address}`, "--port=8888", `--data-dir=${this.folder}`];
    const flags = [...own, "--insecure", "--join-token=secret", ...this.#flags];
    this.#process = launchAgent(flags, this.#network.inside(this.#at));
  }

  async kill(): Promise<void> {
    this.#earlierLog = this.log;
    await this.#process?.end("SIGKILL");
  }

  freeze(): void {
    this.#process?.child.kill("SIGSTOP");
  }

  thaw(): void {
    this.#process?.child.kill("SIGCONT");
  }

  unplug(): void {
    this.#network.unplug(this.#at);
  }

  get log(): string {
    return this.#earlierLog + (this.#process?.log() ?? "");
  }

  /** Undefined: there is no answer. */
  async ask(request: string, body?: string | Uint8Array, patienceMs = 20_000): Promise<Answer | undefined> {
    const [method = "", path = ""] = request.split(" ");
    try {
      const signal = AbortSignal.timeout(patienceMs);
      const response = await fetch(this.url + path, { method, signal, ...(body === undefined ? {} : { body }) });
      const bytes = await response.bytes();
      const text = new TextDecoder().decode(bytes);
      const isJson = response.headers.get("content-type")?.includes("json") === true;
      return { status: response.status, headers: response.headers, bytes, text, json: isJson ? JSON.parse(text) : {} };
    } catch {
      return undefined;
    }
  }
}

export interface Answer {
  readonly status: number;
  readonly headers: Headers;
  readonly bytes: Uint8Array;
  readonly text: string;
  // Each test knows what it asks for.
  readonly json: any;
}

/** Three servers and machines with an agent each, all on hosts of their own. */
export class Fleet {
  readonly network: Network;
  readonly servers: readonly Host[];
  readonly machines: readonly Host[];
  readonly #spare: number;

  constructor(machines: number) {
    // One host is left for a clone.
    this.#spare = SERVERS + machines;
    this.network = createNetwork(this.#spare + 1);
    const peers = [0, 1, 2].map((at) => `${this.network.address(at)}:7000`).join(",");
    this.servers = Array.from({ length: SERVERS }, (_, at) => {
      const own = [`--raft-bind-addr=${this.network.address(at)}:7000`, `--node-id=server-${at}`];
      return new Host(this.network, at, {
        name: `server-${at}`,
        flags: [...own, `--join=${peers}`, "--bootstrap-expect=3", "--dns-port=0", ...PATIENT],
      });
    });
    this.machines = Array.from({ length: machines }, (_, at) => this.#machine(SERVERS + at, `m${at}`));
  }

  #machine(at: number, name: string): Host {
    const peers = this.servers.map(({ address }) => `${address}:7000`).join(",");
    return new Host(this.network, at, { name, flags: ["--client", `--join=${peers}`] });
  }

  /** A host that is a copy of this one, and has not been started. */
  cloneOf({ name, folder }: Host): Host {
    const clone = this.#machine(this.#spare, name);
    cpSync(folder, clone.folder, { recursive: true });
    return clone;
  }

  /** Another host to which somebody gave the same name. */
  namesakeOf({ name }: Host): Host {
    return this.#machine(this.#spare, name);
  }

  /** The server that says of itself that it leads. Others may name a dead one. */
  async leader(): Promise<Host> {
    const leads = async (server: Host): Promise<Host> => {
      const status = await server.ask("GET /cluster/status", undefined, 2000);
      if (status?.json.leader?.id !== server.name) throw new Error("it follows");
      return server;
    };
    return until("a server leads", () => Promise.any(this.servers.map(leads)).catch(() => undefined));
  }

  /** What the leader answers, as soon as there is one that can. */
  async know(path: string): Promise<any> {
    const read = async () => (await this.leader()).ask(`GET ${path}${path.includes("?") ? "&" : "?"}consistent`);
    return (await until(`the leader serves ${path}`, read, { is: (answer) => answer?.status === 200 })).json;
  }

  /** What the leader says of each machine, by its name. */
  async states(): Promise<ReadonlyMap<string, { readonly state: string; readonly server: string | null }>> {
    const machines: { name: string; state: string; server: string | null }[] = (await this.know("/machines")).machines;
    return new Map(machines.map((machine) => [machine.name, machine]));
  }

  /** Waits until the leader says this of all these machines. */
  async until(state: string, machines: readonly Host[] = this.machines): Promise<void> {
    await until(`the client agents are ${state}`, () => this.states(), {
      is: (states) => machines.every(({ name }) => states.get(name)?.state === state),
    });
  }

  /**
   * The index at which it was last written whether each machine is there. It changes when a machine turns critical, and
   * again when it comes back.
   */
  async lives(): Promise<ReadonlyMap<string, number>> {
    const checks: { Node: string; CheckID: string; ModifyIndex: number }[] = await this.know("/v1/health/state/any");
    const own = checks.filter(({ Node, CheckID }) => CheckID === "serfHealth" && Node.startsWith("m"));
    return new Map(own.map(({ Node, ModifyIndex }) => [Node, ModifyIndex]));
  }
}
