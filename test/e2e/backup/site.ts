// Three servers with one configuration and a shared backup directory, which can be lost and started again.
import { mkdirSync, readdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { until } from "../../until.ts";
import { konsul, startAgent, temporaryFolder } from "../agent-process.ts";
import { freePorts } from "../free-ports.ts";

export const TOKEN = "5f0c3e1a9b7d4c62a8e0f4b1d3c5a7e9";

/** Undefined: there was no response. */
export async function ask(url: string, request: string, body?: unknown, token = TOKEN) {
  const [method, path] = request.split(" ");
  const isJson = typeof body === "object" && !(body instanceof Uint8Array);
  try {
    const response = await fetch(url + path, {
      method,
      headers: { "x-konsul-token": token, ...(isJson && { "content-type": "application/json" }) },
      body: isJson ? JSON.stringify(body) : body,
      tls: { rejectUnauthorized: false },
    });
    const text = await response.text();
    const isParsed = response.headers.get("content-type")?.includes("json") === true && text !== "";
    const index = Number(response.headers.get("x-konsul-index") ?? response.headers.get("x-consul-index"));
    return { status: response.status, text, body: isParsed ? JSON.parse(text) : undefined, index };
  } catch {
    return undefined;
  }
}

/** Repeats a request until it succeeds, and returns its body. */
export async function must(url: string, request: string, body?: unknown, token = TOKEN) {
  const response = await until(`${request} succeeds`, async () => ask(url, request, body, token), {
    is: (one) => one?.status === 200,
  });
  return response.body ?? response.text;
}

export class Site {
  readonly folder = temporaryFolder();
  readonly store = join(this.folder, "store");
  readonly keyFile = join(this.folder, "backup.key");
  readonly urls: readonly string[];
  readonly peers: readonly string[];
  readonly servers = [];
  readonly #flags: readonly string[];

  private constructor(size: number, flags: readonly string[]) {
    const ports = freePorts(2 * size);
    this.urls = ports.slice(0, size).map((port) => `http://127.0.0.1:${port}`);
    this.peers = ports.slice(size).map((port) => `127.0.0.1:${port}`);
    this.#flags = flags;
    mkdirSync(this.store);
  }

  static async create(size = 3, flags: readonly string[] = ["--backup-interval=200ms"]) {
    const site = new Site(size, flags);
    const { code, problems } = await konsul(["backup", "keygen", site.keyFile]);
    if (code !== 0) throw new Error(problems);
    await site.start();
    await site.untilReady();
    return site;
  }

  /** The variables with which the offline commands read the store. */
  get storeEnvironment() {
    return { KONSUL_BACKUP_URL: `file://${this.store}`, KONSUL_BACKUP_KEY_FILE: this.keyFile };
  }

  /** The oldest first. */
  timelines(): string[] {
    return readdirSync(this.store)
      .filter((name) => /^\d{8}T/.test(name))
      .toSorted();
  }

  async start() {
    for (const at of this.urls.keys()) await this.startOne(at);
  }

  async startOne(at: number) {
    const flags = [
      `--port=${new URL(this.urls[at]).port}`,
      `--node-id=node-${at}`,
      `--data-dir=${join(this.folder, `n${at}`)}`,
      `--raft-bind-addr=${this.peers[at]}`,
      `--bootstrap-expect=${this.urls.length}`,
      ...this.peers.map((peer) => `--join=${peer}`),
      "--join-token=secret",
      ...this.#flags,
    ];
    const environment = {
      ...this.storeEnvironment,
      KONSUL_BACKUP_RESTORE_ON_BOOTSTRAP: "true",
      KONSUL_ACL_ENABLED: "true",
      KONSUL_ACL_INITIAL_MANAGEMENT_TOKEN: TOKEN,
      KONSUL_DNS_PORT: "0",
    };
    this.servers[at] = await startAgent(flags, environment, { isReadyAwaited: false });
  }

  async untilReady() {
    for (const url of this.urls) await must(url, "GET /health/ready");
  }

  /** Waits until the store has this index, and returns the index that it has. */
  async untilShipped(index: number): Promise<number> {
    const status = async () => (await ask(this.urls[0], "GET /backup/status"))?.body;
    return (await until(`index ${index} is shipped`, status, { is: (body) => body?.index >= index })).index;
  }

  /** Kills all servers, and deletes their disks. */
  async destroy() {
    await Promise.all(this.servers.map(async (server) => server.end("SIGKILL")));
    for (const at of this.urls.keys()) rmSync(join(this.folder, `n${at}`), { recursive: true });
  }

  /** Writes the keys `fill/0` and so on, and returns the last index. */
  async fill(count: number, value = "v".repeat(100)): Promise<number> {
    let next = 0;
    const write = async () => {
      while (next < count) {
        const from = next;
        next = Math.min(count, next + 128);
        const operations = Array.from({ length: next - from }, (_, at) => ({
          KV: { Verb: "set", Key: `fill/${from + at}`, Value: btoa(`${from + at}${value}`) },
        }));
        await must(this.urls[0], "PUT /v1/txn", operations);
      }
    };
    await Promise.all(Array.from({ length: 8 }, write));
    return (await must(this.urls[0], "PUT /kv/filled", "yes")).modify_index;
  }

  async keyCount(at = 0): Promise<number> {
    await must(this.urls[at], "GET /kv/filled?consistent");
    return until("the keys are counted", async () => (await ask(this.urls[at], "GET /health"))?.body?.kv_store?.keys);
  }
}
