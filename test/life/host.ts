import { appendFileSync, closeSync, mkdirSync, openSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { ip, run, type Network } from "../e2e/network.ts";
import { SickDisk } from "../e2e/sick-disk.ts";

/** As in the systemd unit, without its backoff. */
const RESTART_MS = 1_000;
const INVALID_CONFIGURATION = 2;
/** The time for which a starved agent runs, as a share of its pauses. */
const STARVED_SHARE = 0.05;
export const PEER_PORT = 7000;
export const ETCD_PORT = 2379;
export const ACL_STALE_MS = 5_000;

/** Where an agent differs from the files of `konsul init`. */
const SETTINGS = {
  // The test calls every agent from the bridge, and waits for revocations.
  all: { KONSUL_HOST: "0.0.0.0", KONSUL_DNS_HOST: "0.0.0.0", KONSUL_ACL_MAX_STALE: `${ACL_STALE_MS}ms` },
  // Fewer elections on a busy machine, shorter waits, and etcd's API.
  server: {
    KONSUL_RAFT_HEARTBEAT_TIMEOUT: "2s",
    KONSUL_RAFT_ELECTION_TIMEOUT: "2s",
    KONSUL_RAFT_LEADER_LEASE_TIMEOUT: "2s",
    KONSUL_AUTOPILOT_LAST_CONTACT_THRESHOLD: "2s",
    KONSUL_AUTOPILOT_SERVER_STABILIZATION_TIME: "2s",
    KONSUL_ETCD_PORT: String(ETCD_PORT),
  },
  backup: { KONSUL_BACKUP_INTERVAL: "2s" },
};

/** What every process of a seed inherits: the path, and the settings of the runtime. */
export const INHERITED = Object.fromEntries(
  Object.entries(process.env).filter(([name]) => /^(PATH$|BUN_JSC_|MIMALLOC_)/.test(name)),
);

export interface HostOptions {
  readonly name: string;
  readonly isServer: boolean;
  readonly network: Network;
  /** Its number in the network. */
  readonly at: number;
  readonly directory: string;
  readonly executable: string;
  readonly hasSickDisk: boolean;
  /** Records a command or a comment. */
  readonly say: (line: string) => void;
}

/** A machine with a network namespace, a host name and a disk, whose supervisor restarts an agent that fails. */
export class Host {
  readonly name: string;
  readonly isServer: boolean;
  readonly directory: string;
  /** The present one first. No other host ever gets one of them. */
  readonly addresses: string[];
  /** The faults of its data directory, if the seed has any. */
  readonly disk: SickDisk | undefined;
  executable: string;
  /** How often the agent has exited by itself. */
  exitCount = 0;
  readonly #options: HostOptions;
  #agent: Bun.Subprocess | undefined;
  #restart: Timer | undefined;

  constructor(options: HostOptions) {
    this.#options = options;
    [this.name, this.isServer, this.executable] = [options.name, options.isServer, options.executable];
    [this.directory, this.addresses] = [options.directory, [options.network.address(options.at)]];
    mkdirSync(this.directory);
    writeFileSync(this.#logFile, "");
    if (options.hasSickDisk) this.disk = new SickDisk(resolve(this.directory, "data"), resolve(this.directory, "disk"));
  }

  get address(): string {
    return this.addresses[0];
  }

  get api(): string {
    return `${this.isServer ? "https" : "http"}://${this.address}:8888`;
  }

  get isRunning(): boolean {
    return this.#agent !== undefined;
  }

  /** In front of a command: it runs on this host. */
  get inside(): string[] {
    const named = ["unshare", "--uts", "sh", "-c", 'hostname "$0" && exec "$@"', this.name];
    return [...this.#options.network.inside(this.#options.at), ...named];
  }

  /** The log of all its agents. */
  log(): string {
    return readFileSync(this.#logFile, "utf8");
  }

  say(command: string): void {
    this.#options.say(`ssh ${this.name} ${command}`);
  }

  /** Takes effect at the next start or reload. */
  install(file: string): void {
    this.#options.say(`scp ${file} ${this.name}:konsul.yaml`);
    writeFileSync(join(this.directory, "konsul.yaml"), readFileSync(file), { mode: 0o600 });
  }

  start(): void {
    this.say("systemctl start konsul");
    this.#launch();
  }

  async stop(): Promise<void> {
    this.say("systemctl stop konsul");
    await this.end("SIGTERM");
  }

  async restart(): Promise<void> {
    this.say("systemctl restart konsul");
    await this.end("SIGTERM");
    this.#launch();
  }

  /** The agent stays down until `start`. */
  async kill(): Promise<void> {
    this.say("'systemctl kill -s KILL konsul; systemctl stop konsul'");
    await this.end("SIGKILL");
  }

  /** After SIGKILL, the supervisor restarts the agent. */
  signal(signal: "SIGHUP" | "SIGKILL" | "SIGSTOP" | "SIGCONT"): void {
    this.say(signal === "SIGHUP" ? "systemctl reload konsul" : `systemctl kill -s ${signal} konsul`);
    this.#agent?.kill(signal);
  }

  emptyDisk(): void {
    this.say("rm -rf data");
    rmSync(join(this.directory, "data"), { recursive: true, force: true });
  }

  unplug(): void {
    this.say("ip link set eth0 down");
    this.#options.network.unplug(this.#options.at);
  }

  /** Pauses the agent again and again, as a CPU quota does, until the returned function is called. */
  starve(pauseMs: number): () => void {
    let timer: Timer;
    const turn = (isPaused: boolean): void => {
      this.#agent?.kill(isPaused ? "SIGSTOP" : "SIGCONT");
      timer = setTimeout(() => turn(!isPaused), isPaused ? pauseMs : pauseMs * STARVED_SHARE);
    };
    turn(true);
    return () => {
      clearTimeout(timer);
      this.#agent?.kill("SIGCONT");
    };
  }

  /** Loses the packets from or to the servers, until the returned function is called. Its callers still reach it. */
  drop(chain: "INPUT" | "OUTPUT"): () => void {
    const notBridge = `! ${chain === "INPUT" ? "-s" : "-d"} ${this.address.replace(/\d+$/, "1")}`;
    // The relay changes the ports of a client agent's connections.
    const matches = this.isServer
      ? [`${notBridge} --sport ${PEER_PORT}`, `${notBridge} --dport ${PEER_PORT}`]
      : [`-m conntrack --ctorigdstport ${PEER_PORT}`];
    const iptables = (rule: string): void => {
      this.say(`iptables ${rule}`);
      run(...this.inside, "iptables", "--wait", ...rule.split(" "));
    };
    for (const match of matches) iptables(`-A ${chain} -p tcp ${match} -j DROP`);
    return () => iptables(`-F ${chain}`);
  }

  /** Limits the traffic to this host, until the returned function is called. */
  limitLink(): () => void {
    const device = ["dev", this.#options.network.cable(this.#options.at), "root"];
    run("tc", "qdisc", "add", ...device, "tbf", "rate", "400kbit", "burst", "4kb", "latency", "400ms");
    return () => void run("tc", "qdisc", "del", ...device);
  }

  moveTo(address: string): void {
    this.say(`'ip addr del ${this.address}/24 dev eth0; ip addr add ${address}/24 dev eth0'`);
    const namespace = this.#options.network.names[this.#options.at];
    ip("-n", namespace, "addr", "del", `${this.address}/24`, "dev", "eth0");
    ip("-n", namespace, "addr", "add", `${address}/24`, "dev", "eth0");
    this.addresses.unshift(address);
  }

  /** Ends the agent and its supervision, without a line in the steps. */
  async end(signal: "SIGTERM" | "SIGKILL"): Promise<void> {
    const agent = this.#agent;
    this.#agent = undefined;
    clearTimeout(this.#restart);
    agent?.kill(signal);
    await agent?.exited;
  }

  get #logFile(): string {
    return `${this.directory}.log`;
  }

  #launch(): void {
    // The applications' ports are at the bridge.
    const own = this.isServer ? SETTINGS.server : { KONSUL_CHECKS_ALLOW: this.address.replace(/\d+$/, "1/32") };
    const log = openSync(this.#logFile, "a");
    const inside = [...this.inside, ...(this.disk?.inside ?? [])];
    const command = [...inside, this.executable, "agent", "--config", "konsul.yaml", "--data-dir", "data"];
    const isBackedUp = /^backup:/m.test(readFileSync(join(this.directory, "konsul.yaml"), "utf8"));
    const env = { ...INHERITED, ...SETTINGS.all, ...own, ...(isBackedUp && SETTINGS.backup) };
    const agent = Bun.spawn(command, { cwd: this.directory, env, stdio: ["ignore", log, log] });
    closeSync(log);
    this.#agent = agent;
    void agent.exited.then((code) => this.#onExit(agent, code));
  }

  #onExit(agent: Bun.Subprocess, code: number): void {
    appendFileSync(this.#logFile, `--- exit code ${code}\n`);
    if (agent !== this.#agent) return;
    this.#agent = undefined;
    this.exitCount += 1;
    const isRestarted = code !== 0 && code !== INVALID_CONFIGURATION;
    this.#options.say(`# ${this.name} exited with ${code}${isRestarted ? ", and is restarted" : ""}`);
    if (isRestarted) this.#restart = setTimeout(() => this.#launch(), RESTART_MS);
  }
}
