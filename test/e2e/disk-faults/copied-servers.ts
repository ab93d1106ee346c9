import { cpSync, renameSync, rmSync } from "node:fs";
import { until } from "../../until.ts";
import { launchAgent } from "../agent-process.ts";
import { bootstrapExpectFlags, site, untilWhole, type Site } from "../site.ts";

/** A leader without a quorum waits for the whole shutdown timeout. */
const QUICK = ["--limit-shutdown-timeout=2s", "--autopilot-server-stabilization-time=0s"];

/** Servers that are each other's join addresses, and whose data directories can be replaced by older copies. */
export class CopiedServers {
  readonly folder: string;
  readonly all: readonly number[];
  readonly #site: Site;
  readonly #processes = new Map<number, ReturnType<typeof launchAgent>>();

  constructor(count = 3) {
    this.all = Array.from({ length: count }, (_, at) => at);
    this.#site = site(count);
    this.folder = this.#site.folder;
  }

  dataDir(at: number): string {
    return this.#site.dataDir(at);
  }

  url(at: number): string {
    return this.#site.urls[at];
  }

  /** The newest process of this server. */
  process(at: number): ReturnType<typeof launchAgent> {
    const found = this.#processes.get(at);
    if (found === undefined) throw new Error(`server ${at} was never started`);
    return found;
  }

  /** Starts a single server without peers. */
  upAlone(at: number): void {
    this.#processes.set(at, launchAgent([...this.#site.standaloneFlags(at), "--dns-port=0"]));
  }

  up(...servers: readonly number[]): void {
    const shared = ["--dns-port=0", ...QUICK, ...bootstrapExpectFlags(this.#site.peer)];
    for (const at of servers) this.#processes.set(at, launchAgent(this.#site.flags(at, ...shared)));
  }

  async down(...servers: readonly number[]): Promise<void> {
    for (const at of servers) await this.process(at).end("SIGTERM");
  }

  copy(at: number): void {
    cpSync(this.dataDir(at), `${this.dataDir(at)}.copy`, { recursive: true });
  }

  putBack(at: number): void {
    rmSync(this.dataDir(at), { recursive: true });
    renameSync(`${this.dataDir(at)}.copy`, this.dataDir(at));
  }

  /** The status is 0 if the server does not respond. */
  async call(at: number, request: string, body?: string) {
    const [method, path] = request.split(" ");
    const response = await fetch(`${this.url(at)}${path}`, { method, body }).catch(() => undefined);
    const text = (await response?.text().catch(() => undefined)) ?? "";
    return { status: response?.status ?? 0, text, index: Number(response?.headers.get("X-Konsul-Index")) };
  }

  /** Returns the index of the acknowledged write. */
  async put(at: number, key: string, value: string): Promise<number> {
    const write = async () => this.call(at, `PUT /kv/${key}`, value);
    return (await until(`server ${at} stores ${key}`, write, { is: ({ status }) => status === 200 })).index;
  }

  /** A linearizable read. Undefined: there is no such key. */
  async get(at: number, key: string): Promise<string | undefined> {
    const read = async () => this.call(at, `GET /kv/${key}?raw&consistent`);
    const found = await until(`server ${at} reads ${key}`, read, { is: ({ status }) => [200, 404].includes(status) });
    return found.status === 200 ? found.text : undefined;
  }

  /** Writes, and waits for the entry after it, in which the leader records the transactions of each disk. */
  async putAndRecord(at: number, key: string, value: string): Promise<void> {
    const written = await this.put(at, key, value);
    await until("an entry follows the write", async () => (await this.call(at, `GET /kv/${key}`)).index > written);
  }

  async untilWhole(): Promise<void> {
    await untilWhole(this.#site.urls);
  }

  /** Waits until the server is not ready for this reason. */
  async untilNotReady(at: number, reason: string): Promise<void> {
    await until(`server ${at} says: ${reason}`, async () => this.call(at, "GET /health/ready"), {
      is: ({ status, text }) => status === 503 && text.includes(reason),
    });
  }
}
