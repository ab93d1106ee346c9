import { connect, type ClientHttp2Session } from "node:http2";
import { stopAtCleanUp } from "../agent-process.ts";
import { until } from "../../until.ts";
import { request, type Credentials } from "./operator.ts";

export interface Target {
  /** `native-fresh` makes a new connection for each write. */
  readonly api: "native" | "native-fresh" | "consul" | "etcd";
  readonly url: string;
}

interface Failure {
  readonly target: string;
  readonly why: string;
  readonly beganAt: number;
  readonly endedAt: number;
}

/** One client for each target, which writes new keys and never retries, so that it shows every error. */
export class Writers {
  readonly acknowledged: string[] = [];
  readonly #failures: Failure[] = [];
  readonly #excused: { from: number; to: number }[] = [];
  /** For each target, when its last acknowledged write began. */
  readonly #succeededAt: number[];
  readonly #credentials: () => Credentials;
  readonly #loops: readonly Promise<void>[];
  #isOver = false;

  constructor(targets: readonly Target[], credentials: () => Credentials, pauseMs: number) {
    this.#credentials = credentials;
    this.#succeededAt = targets.map(() => -Infinity);
    this.#loops = targets.map(async (target, at) => this.#write(target, at, pauseMs));
    stopAtCleanUp(() => void (this.#isOver = true));
  }

  /** The errors outside of `excusing`. */
  get errors(): readonly string[] {
    const isExcused = ({ beganAt, endedAt }) => this.#excused.some(({ from, to }) => endedAt >= from && beganAt <= to);
    return this.#failures.filter((one) => !isExcused(one)).map(({ target, why }) => `${target}: ${why}`);
  }

  get figure(): string {
    const excused = this.#failures.length - this.errors.length;
    return `${this.acknowledged.length} writes acknowledged, ${excused} failed in a failover, ${this.errors.length} otherwise`;
  }

  /** Waits until each target has acknowledged a write that begins from now on. */
  async untilAllWrote(): Promise<void> {
    const now = performance.now();
    const state = () => ({ behind: this.#succeededAt.filter((at) => at < now), last: this.#failures.slice(-5) });
    await until("every target acknowledges a write", state, { is: ({ behind }) => behind.length === 0 });
  }

  /** Writes may fail from the start of `fault` until each target has acknowledged one after its end. */
  async excusing(fault: () => Promise<void>): Promise<void> {
    const span = { from: performance.now(), to: Infinity };
    this.#excused.push(span);
    await fault();
    await this.untilAllWrote();
    span.to = performance.now();
  }

  async stop(): Promise<void> {
    this.#isOver = true;
    await Promise.all(this.#loops);
  }

  /** The acknowledged keys that the API at `url` does not return with their values. */
  async lostAt(url: string): Promise<readonly string[]> {
    const read = async () => request(`${url}/v1/kv/w/?recurse&consistent`, this.#credentials());
    const { text } = await until("the keys are listed", read, { is: ({ status }) => status === 200, everyMs: 250 });
    const stored = new Map(JSON.parse(text).map(({ Key, Value }) => [Key, atob(Value)]));
    return this.acknowledged.filter((key) => stored.get(key) !== key);
  }

  async #write({ api, url }: Target, at: number, pauseMs: number): Promise<void> {
    const etcd = new EtcdClient(url);
    const prefix = `w/${crypto.randomUUID().slice(0, 8)}`;
    for (let count = 0; !this.#isOver; count += 1) {
      const [key, beganAt] = [`${prefix}/${count}`, performance.now()];
      const why = await (api === "etcd" ? etcd.put(key, this.#credentials()) : this.#put({ api, url }, key));
      if (why === undefined) {
        this.acknowledged.push(key);
        this.#succeededAt[at] = beganAt;
      } else {
        const target = `${new Date().toISOString()} ${api} at ${url}`;
        this.#failures.push({ target, why, beganAt, endedAt: performance.now() });
      }
      await Bun.sleep(pauseMs * 2 * Math.random());
    }
    etcd.close();
  }

  /** Returns why the write failed. */
  async #put({ api, url }: Target, key: string): Promise<string | undefined> {
    const path = `${api === "consul" ? "/v1" : ""}/kv/${key}`;
    const more = { method: "PUT", body: key, keepalive: api !== "native-fresh" };
    const { status, text } = await request(`${url}${path}`, this.#credentials(), more);
    return status === 200 && text.trim() !== "false" ? undefined : `${status} ${text}`;
  }
}

/** etcd's `Put` over gRPC, without the retries of a client library. */
class EtcdClient {
  readonly #url: string;
  #session: ClientHttp2Session | undefined;

  constructor(url: string) {
    this.#url = url;
  }

  /** Writes the key as its own value. Returns why that failed. */
  async put(key: string, { token, ca }: Credentials): Promise<string | undefined> {
    if (this.#session === undefined || this.#session.closed || this.#session.destroyed)
      this.#session = connect(this.#url, { ca }).on("error", () => undefined);
    const field = (tag: number): number[] => [tag, key.length, ...Buffer.from(key)];
    const message = [...field(0x0a), ...field(0x12)];
    const headers = { ":method": "POST", ":path": "/etcdserverpb.KV/Put", "content-type": "application/grpc" };
    const stream = this.#session.request({ ...headers, te: "trailers", ...(token === undefined ? {} : { token }) });
    return new Promise((resolve) => {
      const onStatus = ({ "grpc-status": status, "grpc-message": why }): void => {
        if (status !== undefined) resolve(status === "0" ? undefined : `${status} ${why}`);
      };
      stream.on("response", onStatus).on("trailers", onStatus).resume();
      stream.on("error", (cause) => resolve(cause.message)).on("close", () => resolve("closed without a status"));
      stream.end(Buffer.from([0, 0, 0, 0, message.length, ...message]));
    });
  }

  close(): void {
    this.#session?.destroy();
  }
}
