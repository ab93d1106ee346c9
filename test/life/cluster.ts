import { copyFileSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { createNetwork, type Network } from "../e2e/network.ts";
import { SickDisk } from "../e2e/sick-disk.ts";
import { until } from "../until.ts";
import { ETCD_PORT, Host, INHERITED } from "./host.ts";
import { APP_HOSTS, DISK_FAULTS, SERVER_HOSTS, type Plan } from "./plan.ts";
import { Relay } from "./relay.ts";

/** Above the agents' own limit for a write. */
const REQUEST_MS = 15_000;
const POLL_MS = 700;

export interface ClusterOptions {
  readonly plan: Plan;
  /** The one under test, and that of the last release. */
  readonly executables: { readonly new: string; readonly old: string };
  /** How long a condition may take. */
  readonly patienceMs: number;
  readonly say: (line: string) => void;
}

export interface Reply {
  /** 0: there was no response. */
  readonly status: number;
  readonly body: any;
  readonly headers?: Headers;
}

/** The hosts, and the operator's means: files, commands and requests. The working directory is the operator's. */
export class Cluster {
  readonly say: (line: string) => void;
  readonly executables: ClusterOptions["executables"];
  readonly network: Network;
  readonly hosts: readonly Host[];
  readonly apps: readonly Host[];
  readonly spare: Host;
  /** The only server of another datacenter. */
  readonly neighbour: Host;
  readonly relays: ReadonlyMap<Host, Relay>;
  /** The drawn faults that could not be applied. */
  readonly skipped: string[] = [];
  /** The servers that the operator means the cluster to have. */
  servers: Host[];
  /** The operator's `konsul`. */
  cli: string;
  /** The directories with the files of `konsul init`, the present one first. */
  readonly files: string[] = [];
  readonly #patienceMs: number;
  #token = "";
  #neighbourToken = "";
  #moveCount = 0;
  #leader: Host | undefined;

  constructor({ plan, executables, patienceMs, say }: ClusterOptions) {
    [this.say, this.executables, this.#patienceMs] = [say, executables, patienceMs];
    const names = [...SERVER_HOSTS, ...APP_HOSTS, "spare", "west"];
    const [network, executable] = [createNetwork(names.length), plan.isOld ? executables.old : executables.new];
    [this.network, this.cli] = [network, executable];
    // Intercepted system calls are slow on a busy machine, so only the hosts that may need it get such a disk.
    const sickHosts = (SickDisk.isPossible() ? plan.steps : [])
      .filter((step) => DISK_FAULTS.includes(step.arguments["fault"]))
      .flatMap((step) => (APP_HOSTS.includes(step.arguments["at"]) ? [step.arguments["at"]] : SERVER_HOSTS));
    this.hosts = names.map((name, at) => {
      const [isServer, hasSickDisk] = [!APP_HOSTS.includes(name), sickHosts.includes(name)];
      return new Host({ name, isServer, network, at, directory: name, executable, hasSickDisk, say });
    });
    [this.servers, this.apps, this.spare] = [this.named(plan.servers), this.named(APP_HOSTS), this.host("spare")];
    this.neighbour = this.host("west");
    this.relays = new Map(this.apps.map((app) => [app, new Relay(app)]));
  }

  get agents(): Host[] {
    return [...this.servers, ...this.apps];
  }

  /** The management token. */
  get token(): string {
    return this.#token;
  }

  host(name: string): Host {
    return this.hosts.find((host) => host.name === name)!;
  }

  named(names: readonly string[]): Host[] {
    return names.map((name) => this.host(name));
  }

  /** The host of a member in the status, even if that shows a former address. */
  hostOf(member: { readonly address: string }): Host | undefined {
    return this.hosts.find(({ addresses }) => addresses.includes(member.address.split(":")[0]));
  }

  skip(what: string): void {
    this.say(`# skipped: ${what}`);
    this.skipped.push(what);
  }

  async init(): Promise<void> {
    for (const { address } of this.named(SERVER_HOSTS)) await this.#relayTo(address);
    this.say(`# ${this.hosts.map(({ name, address }) => `${name} ${address}`).join(", ")}`);
    const servers = this.servers.map(({ address }) => address).join();
    await this.must(`mkdir store; konsul init --servers ${servers} --backup file://$PWD/store --out prod-1`);
    this.files.unshift("prod-1");
    this.#token = tokenIn("prod-1");
    this.push(this.agents);
    for (const host of this.agents) host.start();
  }

  /** Its files are in `west-files`. */
  async initNeighbour(): Promise<void> {
    const { neighbour } = this;
    neighbour.executable = this.executables.new;
    await this.must(`konsul init --servers ${neighbour.address} --datacenter west --out ../west-files`, neighbour);
    this.#neighbourToken = tokenIn("west-files");
    neighbour.install("west-files/server.yaml");
    neighbour.start();
  }

  async newAddress(): Promise<string> {
    const address = this.network.address(100 + this.#moveCount++);
    await this.#relayTo(address);
    return address;
  }

  /** Installs the files of a directory, for the next start or reload. */
  push(hosts: readonly Host[], directory = this.files[0]): void {
    for (const host of hosts) host.install(`${directory}/${host.isServer ? "server" : "client"}.yaml`);
  }

  /** Starts a server with the present file, and without data. */
  startEmpty(host: Host): void {
    host.emptyDisk();
    host.executable = this.cli;
    this.push([host]);
    host.start();
  }

  /** Makes a new directory of files from the present one, which stays for the operator to mistake. */
  editFiles(what: string, edit: (text: string) => string): void {
    const [from, to] = [this.files[0], this.nextDirectory()];
    this.say(`cp -r ${from} ${to}    # and edit it: ${what}`);
    mkdirSync(to);
    for (const name of ["server.yaml", "client.yaml", "admin.env"]) {
      copyFileSync(`${from}/${name}`, `${to}/${name}`);
      writeFileSync(`${to}/${name}`, edit(readFileSync(`${to}/${name}`, "utf8")));
    }
    this.files.unshift(to);
  }

  nextDirectory(): string {
    return `prod-${this.files.length + 1}`;
  }

  /** Lists the present servers in the files, and installs these on all agents, unless they list them already. */
  updateFiles(): void {
    const addresses = `join_addresses: [${this.servers.map(({ address }) => `"${address}:7000"`).join(", ")}]`;
    if (readFileSync(`${this.files[0]}/server.yaml`, "utf8").includes(addresses)) return;
    this.editFiles(`bootstrap_expect: ${this.servers.length}, ${addresses}`, (text) =>
      text
        .replace(/join_addresses: \[.*\]/, addresses)
        .replaceAll(/^( +(?:bootstrap_expect|min_quorum)): \d+/gm, `$1: ${this.servers.length}`)
        .replace(/(?<=KONSUL_HTTP_ADDR=).*/, this.servers.map(({ api }) => api).join()),
    );
    this.push(this.agents);
  }

  /** Runs a line of shell on the operator's machine or on a host, after `. admin.env`. */
  async shell(line: string, on?: Host): Promise<{ code: number; output: string }> {
    const admin = this.files.length === 0 ? "" : `. ./${this.files[0]}/admin.env; `;
    this.say(on === undefined ? `${admin}${line}` : `ssh ${on.name} '${admin}${line}'`);
    const script = `konsul() { '${on?.executable ?? this.cli}' "$@"; }; set -e; ${admin}${on ? `cd ${on.directory}; ` : ""}${line}`;
    const child = Bun.spawn([...(on?.inside ?? []), "sh", "-c", `exec 2>&1; ${script}`], { env: INHERITED });
    const [output, code] = await Promise.all([child.stdout.text(), child.exited]);
    if (code !== 0) this.say(`# exit code ${code}: ${output.trim().split("\n")[0]}`);
    return { code, output };
  }

  async must(line: string, on?: Host): Promise<string> {
    const { code, output } = await this.shell(line, on);
    if (code !== 0) throw new Error(`${line}: exit code ${code}: ${output}`);
    return output;
  }

  /** Repeats a command that an election can fail, until it succeeds or has had its effect. */
  async insist(line: string, isDone = async () => false): Promise<void> {
    const attempt = async () => ((await isDone()) ? { code: 0 } : this.shell(line));
    await until(`${line} succeeds`, attempt, {
      is: ({ code }) => code === 0,
      everyMs: 3_000,
      withinMs: this.#patienceMs,
    });
  }

  /** Waits until `problem` finds none. */
  async eventually(what: string, problem: () => string | undefined | Promise<string | undefined>, everyMs = POLL_MS) {
    await until(what, problem, { is: (found) => found === undefined, everyMs, withinMs: this.#patienceMs });
  }

  /** Sends a request such as `GET /kv/a`. Only the operator's commands verify certificates. */
  async call(host: Host, request: string, body?: string | object, token = this.#token): Promise<Reply> {
    const [method, path] = request.split(" ");
    const headers = { Authorization: `Bearer ${host === this.neighbour ? this.#neighbourToken : token}` };
    if (typeof body === "object") headers["Content-Type"] = "application/json";
    const api = path.startsWith("/v3/") ? `https://${host.address}:${ETCD_PORT}` : host.api;
    try {
      const response = await fetch(`${api}${path}`, {
        method,
        headers,
        body: typeof body === "object" ? JSON.stringify(body) : body,
        tls: { rejectUnauthorized: false },
        signal: AbortSignal.timeout(REQUEST_MS),
      });
      // The errors of Consul's API are plain text.
      const isText = !response.ok && path.startsWith("/v1/");
      const parsed = isText ? { message: await response.text() } : await response.json();
      return { status: response.status, body: parsed, headers: response.headers };
    } catch (cause) {
      return { status: 0, body: { message: cause.message } };
    }
  }

  /** Repeats a request at these hosts in turn, and returns the body of the first 200. */
  async callUntilDone(hosts: readonly Host[], request: string, body?: string | object): Promise<any> {
    let [count, reply]: [number, Reply?] = [0];
    await this.eventually(`${request} succeeds at ${hosts.map(({ name }) => name).join(" or ")}`, async () => {
      reply = await this.call(hosts[count++ % hosts.length], request, body);
      return reply.status === 200 ? undefined : `${reply.status} ${reply.body.message}`;
    });
    return reply?.body;
  }

  /** The status, from a server that says that it leads; undefined: none does. */
  async status(): Promise<any> {
    const running = this.servers.filter(({ isRunning }) => isRunning);
    for (const host of running.toSorted((a, b) => Number(b === this.#leader) - Number(a === this.#leader))) {
      const { status, body } = await this.call(host, "GET /cluster/status");
      if (status !== 200 || !body.leader || this.hostOf(body.leader) !== host) continue;
      this.#leader = host;
      return body;
    }
    return undefined;
  }

  /** Waits for a leader's status in which `problem` finds none. */
  async statusWhen(what: string, problem: (status: any) => string | undefined | Promise<string | undefined>) {
    let status: any;
    await this.eventually(what, async () => {
      status = await this.status();
      return status === undefined ? "no server leads" : problem(status);
    });
    return status;
  }

  async leader(): Promise<Host> {
    return this.hostOf((await this.statusWhen("a server leads", () => undefined)).leader)!;
  }

  /** The ID of the member at this host; undefined: there is none. */
  async idOf(host: Host): Promise<string | undefined> {
    const { nodes } = await this.statusWhen("a server leads", () => undefined);
    return nodes.find((node) => this.hostOf(node) === host)?.id;
  }

  async #relayTo(address: string): Promise<void> {
    for (const relay of this.relays.values()) await relay.carryTo(address);
  }
}

function tokenIn(directory: string): string {
  return /KONSUL_TOKEN=(.+)/.exec(readFileSync(`${directory}/admin.env`, "utf8"))![1];
}
