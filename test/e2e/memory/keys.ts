import { expect } from "bun:test";
import { randomBytes } from "node:crypto";
import { until } from "../../until.ts";
import { PATIENCE, SERVERS, type CappedCluster } from "./capped-cluster.ts";

const WRITERS = 4;

/** Keys of 20 bytes. Each value begins with the number of its pass and some random bytes. */
export class Keys {
  count = 0;
  pass = 0;
  readonly #cluster: CappedCluster;
  readonly #valueBytes: number;
  readonly #randomBytes: number;
  readonly #batch: number;
  #leader = 0;
  /** Behind the last key that may exist. A batch can overtake one that is refused. */
  #end = 0;

  constructor(cluster: CappedCluster, valueBytes: number, random: number) {
    [this.#cluster, this.#valueBytes, this.#randomBytes] = [cluster, valueBytes, random];
    this.#batch = Math.min(128, Math.floor(900_000 / valueBytes));
  }

  /** In key order, until the cluster refuses. */
  async fill(): Promise<void> {
    this.count = Infinity;
    await this.#inBatches(Infinity, async (numbers) => {
      const isWritten = await this.#write(numbers.map((number) => this.#set(number)));
      if (!isWritten) this.count = Math.min(this.count, numbers[0]);
      this.#end = Math.max(this.#end, numbers.at(-1) + 1);
      return isWritten;
    });
  }

  /** A full cluster refuses overwrites too, and the writer has filled a fifth of the reserve. */
  async makeRoom(): Promise<void> {
    const kept = this.count - Math.ceil(this.count / 60) - WRITERS * this.#batch;
    await this.#inBatches(this.#end - kept, async (numbers) =>
      this.#send(
        "PUT",
        "/v1/txn",
        numbers.map((number) => ({ KV: { Verb: "delete", Key: keyOf(kept + number) } })),
      ),
    );
    this.count = kept;
    expect((await this.sizes()).keys).toBe(kept);
  }

  /** Each key once, or one in so many once more. The order is scattered: the factor is a prime above any count. */
  async overwrite(oneIn = 1): Promise<void> {
    if (oneIn === 1) this.pass += 1;
    await this.#inBatches(Math.floor(this.count / oneIn), async (numbers) => {
      const operations = numbers.map((number) => this.#set((number * 15_485_863) % this.count));
      if (!(await this.#write(operations))) throw new Error("An overwrite has filled the state");
      return true;
    });
  }

  async expectEverywhere(): Promise<void> {
    for (const at of SERVERS)
      for (const number of [0, this.count >> 1, this.count - 1]) {
        const read = async () => (await this.#cluster.json(at, `/kv/${keyOf(number)}?consistent`))?.value?.slice(0, 2);
        await until(`node-${at} has the value of key ${number}`, read, { equals: `${this.pass}:`, ...PATIENCE });
      }
    expect((await this.sizes()).keys).toBe(this.count);
  }

  async sizes(): Promise<{ readonly keys: number; readonly state_bytes: number }> {
    const text = await (await this.#cluster.call(await this.#cluster.leader(), "GET", "/metrics"))?.text();
    const gauge = (name: string): number => Number(new RegExp(`^${name} (\\S+)`, "m").exec(text ?? "")?.[1]);
    return { keys: gauge("konsul_kv_keys"), state_bytes: gauge("konsul_state_bytes") };
  }

  #set(number: number): object {
    const size = this.#valueBytes;
    const value = `${this.pass}:${randomBytes(this.#randomBytes).toString("base64url")}`
      .padEnd(size, "v")
      .slice(0, size);
    return { op: "set", key: keyOf(number), value };
  }

  /** Until `work` returns false. */
  async #inBatches(count: number, work: (numbers: readonly number[]) => Promise<boolean>): Promise<void> {
    let next = 0;
    const writer = async (): Promise<void> => {
      while (next < count) {
        const from = next;
        next += this.#batch;
        if (!(await work(Array.from({ length: Math.min(next, count) - from }, (_, at) => from + at)))) return;
      }
    };
    await Promise.all(Array.from({ length: WRITERS }, writer));
  }

  async #write(operations: readonly object[]): Promise<boolean> {
    return this.#send("POST", "/kv/txn", { operations });
  }

  /** False: the state is full. It repeats a write after any other 503, or a lost connection. */
  async #send(method: string, path: string, json: object): Promise<boolean> {
    const body = JSON.stringify(json);
    const send = async (): Promise<string | undefined> => {
      const response = await this.#cluster.call(this.#leader, method, path, body);
      const text = (await response?.text().catch(() => undefined)) ?? "";
      if (response?.ok === true) return "written";
      if (text.includes('"state_full"')) return "full";
      if (response !== undefined && response.status < 429) throw new Error(`${response.status}: ${text}`);
      this.#leader = await this.#cluster.leader();
      return text;
    };
    const is = (outcome: string): boolean => outcome === "written" || outcome === "full";
    return (await until("the write has an outcome", send, { is, everyMs: 50 })) === "written";
  }
}

export function keyOf(number: number): string {
  return `k${String(number).padStart(19, "0")}`;
}
