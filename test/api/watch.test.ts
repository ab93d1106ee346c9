import { afterEach, describe, expect, test } from "bun:test";
import { until } from "../until.ts";
import { startAgent, stopAgents } from "./agent.ts";

afterEach(stopAgents);

interface Event {
  readonly name: string;
  readonly id: string;
  readonly data: { readonly key?: string; readonly value?: string; readonly error?: string };
}

/** A reader of server-sent events that shares no code with the server. */
class Reader {
  readonly events: Event[] = [];
  /** Number of comments: one at the start, then one for each quiet period. */
  openings = 0;
  silences = 0;
  readonly ended: Promise<void>;
  readonly #stop = new AbortController();

  constructor(url, lastId?, headers = {}) {
    this.ended = this.#read(url, lastId === undefined ? headers : { ...headers, "Last-Event-ID": lastId });
  }

  async until(count) {
    await until("the events arrive", () => this.events.length, { is: (latest) => latest >= count });
    return this.events;
  }

  stop() {
    this.#stop.abort();
  }

  async #read(url, headers) {
    try {
      const answer = await fetch(url, { headers, signal: this.#stop.signal });
      expect([answer.status, answer.headers.get("content-type")]).toEqual([200, "text/event-stream; charset=utf-8"]);
      let rest = "";
      for await (const chunk of answer.body ?? []) {
        rest += Buffer.from(chunk).toString();
        const blocks = rest.split("\n\n");
        rest = blocks.pop() ?? "";
        for (const block of blocks) {
          if (block.startsWith(": watching")) this.openings += 1;
          if (block.startsWith(": nothing")) this.silences += 1;
          const found = /^event: (.*)\nid: (.*)\ndata: (.*)$/.exec(block);
          if (found === null) continue;
          const data: Event["data"] = JSON.parse(found[3] ?? "");
          this.events.push({ name: found[1] ?? "", id: found[2] ?? "", data });
        }
      }
    } catch (cause) {
      if (!this.#stop.signal.aborted) throw cause;
    }
  }
}

async function put(node, key, value) {
  expect((await fetch(`${node.url}/kv/${key}`, { method: "PUT", body: value })).status).toBe(200);
}

async function watchers(node) {
  return /^konsul_watchers (\d+)$/m.exec(await (await fetch(`${node.url}/metrics`)).text())?.[1];
}

describe("GET /watch", () => {
  test("gives every change under the prefix in order, and nothing else", async () => {
    const node = await startAgent();
    const reader = new Reader(`${node.url}/watch?prefix=a/`);
    await until("the watch is open", () => watchers(node), { equals: "1" });
    for (let at = 0; at < 100; at += 1) await put(node, `${at % 2 === 0 ? "a" : "b"}/${at}`, String(at));
    await fetch(`${node.url}/kv/a/?recurse`, { method: "DELETE" });
    const events = await reader.until(100);
    expect(events.slice(0, 50).map(({ name, data }) => [name, data.key, data.value])).toEqual(
      Array.from({ length: 50 }, (_, at) => ["put", `a/${2 * at}`, String(2 * at)]),
    );
    // The deletes of one entry come in the order of the keys.
    const deleted = events.slice(50).map(({ name, data }) => [name, data.key]);
    const keys = Array.from({ length: 50 }, (_, at) => `a/${2 * at}`).toSorted();
    expect(deleted).toEqual(keys.map((key) => ["delete", key]));
    reader.stop();
    await until("the watch is closed", () => watchers(node), { equals: "0" });
  });

  test("goes on behind the last event, in the middle of an entry too", async () => {
    const node = await startAgent();
    const first = new Reader(`${node.url}/watch`);
    await until("the watch is open", () => watchers(node), { equals: "1" });
    const operations = ["x", "y", "z"].map((key) => ({ op: "set", key, value: key }));
    await fetch(`${node.url}/kv/txn`, {
      method: "POST",
      headers: { "Content-Type": "application/json" },
      body: JSON.stringify({ operations }),
    });
    const [x, y] = await first.until(3);
    first.stop();
    const second = new Reader(`${node.url}/watch`, x?.id);
    expect((await second.until(2)).map(({ data }) => data.key)).toEqual(["y", "z"]);
    const third = new Reader(`${node.url}/watch?last_event_id=${y?.id ?? ""}`);
    expect((await third.until(1)).map(({ data }) => data.key)).toEqual(["z"]);
    second.stop();
    third.stop();
  });

  test("says reset once when the changes are gone, and end when the node stops", async () => {
    const node = await startAgent({ "limits.watch_window": 1000 });
    for (let at = 0; at < 1200; at += 100) {
      await Promise.all(Array.from({ length: 100 }, async (_, more) => put(node, `k${at + more}`, "v")));
    }
    const reader = new Reader(`${node.url}/watch?prefix=k`, "3.0");
    const [reset] = await reader.until(1);
    expect(reset?.name).toBe("reset");
    await put(node, "k-after", "new");
    expect((await reader.until(2))[1]).toMatchObject({ name: "put", data: { key: "k-after", value: "new" } });
    await node.stop();
    await reader.ended;
    expect(reader.events.at(-1)).toMatchObject({ name: "end", data: { error: "shutting_down" } });
  });

  test("says reset when the node has lost the data that the reader knows", async () => {
    const node = await startAgent();
    const reader = new Reader(`${node.url}/watch`, "5000");
    expect((await reader.until(1))[0]?.name).toBe("reset");
    await put(node, "k", "new");
    expect((await reader.until(2))[1]).toMatchObject({ name: "put", data: { key: "k", value: "new" } });
    reader.stop();
  });

  test("whose keys rest is never told reset, however much changes elsewhere", async () => {
    const node = await startAgent({ "limits.watch_window": 1000, "limits.max_wait": "1s" });
    const [woken, silent] = [new Reader(`${node.url}/watch?prefix=woken/`), new Reader(`${node.url}/watch?key=silent`)];
    await until("the watch is open", () => watchers(node), { equals: "2" });
    for (let at = 0; at < 1200; at += 100) {
      await Promise.all(Array.from({ length: 100 }, async (_, more) => put(node, `k${at + more}`, "v")));
    }
    await put(node, "woken/1", "one");
    expect((await woken.until(1))[0]).toMatchObject({ name: "put", data: { key: "woken/1" } });
    const { silences } = silent;
    await until("the stream has been silent twice", () => silent.silences >= silences + 2);
    await put(node, "silent", "two");
    expect((await silent.until(1))[0]).toMatchObject({ name: "put", data: { key: "silent" } });
    woken.stop();
    silent.stop();
  });

  test("whose keys rest gets no reset when the rights of other tokens change meanwhile", async () => {
    const node = await startAgent({ "acl.enabled": true, "limits.watch_window": 100 });
    const made = await fetch(`${node.url}/acl/bootstrap`, { method: "POST" });
    const headers = { "X-Konsul-Token": String((await made.json()).secret) };
    const write = async (path, body) => {
      const answer = await fetch(`${node.url}${path}`, { method: "PUT", headers, body });
      expect([path, answer.status]).toEqual([path, 200]);
    };
    const reader = new Reader(`${node.url}/watch?key=silent`, undefined, headers);
    await until("the stream is open", () => reader.openings, { is: (seen) => seen >= 1 });
    await Promise.all(Array.from({ length: 150 }, async (_, at) => write(`/kv/k${at}`, "v")));
    await write("/acl/policies/p", JSON.stringify({ rules: [] }));
    await write("/kv/silent", "one");
    expect((await reader.until(1))[0]).toMatchObject({ name: "put", data: { key: "silent" } });
    reader.stop();
  });

  test("refuses meaningless requests", async () => {
    const node = await startAgent();
    for (const query of ["key=a&prefix=a", "last_event_id=x", "key=", "colour=red"])
      expect((await fetch(`${node.url}/watch?${query}`)).status).toBe(400);
  });
});
