// Three servers with the default timeouts. One application sends large requests to all of them, while another writes.
import { afterAll, expect, test } from "bun:test";
import { join } from "node:path";
import { call } from "../../api/agent.ts";
import { requires } from "../../requires.ts";
import { cleanUp, SHORT_TIMEOUTS, startAgent, tracked } from "../agent-process.ts";
import { freePorts } from "../free-ports.ts";
import { site, untilWhole } from "../site.ts";

const ROOT = "0b9c2f64-5f0e-4a55-9d3c-7f6a1c8e2b41";
const KEY_COUNT = 90_000;
const LOAD_MS = 5000;

const TREE = { KV: { Verb: "get-tree", Key: "orders/k/" } };
const RANGE = { key: btoa("orders/k/"), range_end: btoa("orders/k0") };
const SORTED = { request_range: { ...RANGE, sort_order: "DESCEND", sort_target: "MOD" } };

/** The number of loops, the request and its body. The first is the control. */
const LOADS = {
  "small writers": [16, "PUT /v1/kv/orders/small", "1"],
  "writers of 400 KB": [16, "PUT /v1/kv/orders/large", Buffer.from(crypto.getRandomValues(new Uint8Array(400_000)))],
  "get-tree": [12, "PUT /v1/txn", JSON.stringify([TREE])],
  "a set with get-tree": [12, "PUT /v1/txn", JSON.stringify([{ KV: { Verb: "set", Key: "orders/x" } }, TREE])],
  "etcd's range in JSON": [6, "POST /v3/kv/range", JSON.stringify(RANGE)],
  "a put with a sorted range": [
    12,
    "POST /v3/kv/txn",
    JSON.stringify({ success: [{ request_put: { key: btoa("orders/x") } }, SORTED] }),
  ],
};

afterAll(cleanUp);

test.if(requires("--long"))(
  "large requests of one application cause no election, and fail no write of another",
  async () => {
    const [one, etcdPorts] = [site(3), freePorts(3)];
    const secured = [...SHORT_TIMEOUTS, "--dns-port=0", "--acl-enabled", `--acl-initial-management-token=${ROOT}`];
    for (const at of [0, 1, 2]) await startAgent(one.joiningFlags(at, ...secured, `--etcd-port=${etcdPorts[at]}`));
    const leader = one.urls[await untilWhole(one.urls, ROOT)];
    const send = async (token: string, request: string, body?: unknown) =>
      call(leader, request, body, { "x-konsul-token": token });
    const tokenOf = async (name: string) => {
      const rules = [{ resource: "kv", prefix: `${name}/`, capabilities: ["read", "list", "write"] }];
      await send(ROOT, `PUT /acl/policies/${name}`, { rules });
      return (await send(ROOT, "POST /acl/tokens", { policies: [name] })).body.secret;
    };
    const [orders, shop] = [await tokenOf("orders"), await tokenOf("shop")];
    for (let from = 0; from < KEY_COUNT; from += 125) {
      const operations = Array.from({ length: 125 }, (_, at) => ({
        op: "set",
        key: `orders/k/${from + at}`,
        value: "v",
      }));
      expect((await send(orders, "POST /kv/txn", { operations })).status).toBe(200);
    }
    const term = async () => (await send(ROOT, "GET /cluster/leader")).body.term;
    const firstTerm = await term();

    let controlMs: number | undefined;
    for (const [name, [loops, request, body]] of Object.entries(LOADS)) {
      const [method, path] = request.split(" ");
      const urls = path.startsWith("/v3/") ? etcdPorts.map((port) => `http://127.0.0.1:${port}`) : one.urls;
      const file = join(one.folder, "body");
      await Bun.write(file, body);
      const words = [file, String(loops), orders, method, ...urls.map((url) => url + path)];
      const hog = tracked(Bun.spawn([process.execPath, join(import.meta.dir, "hog.ts"), ...words], { stdin: "pipe" }));
      const lines = hog.stdout.pipeThrough(new TextDecoderStream()).getReader();
      await lines.read();
      const [times, failures] = [[], []];
      for (const end = performance.now() + LOAD_MS; performance.now() < end;) {
        const startedAt = performance.now();
        const { status, text } = await send(shop, "PUT /v1/kv/shop/flag", "1");
        times.push(performance.now() - startedAt);
        if (status !== 200) failures.push(text);
      }
      await hog.stdin.end();
      const { done, failed } = JSON.parse((await lines.read()).value);
      times.sort((a, b) => a - b);
      const medianMs = times[times.length >> 1];
      controlMs ??= medianMs;
      const ms = `${medianMs.toFixed(1)} ms, ${(medianMs / controlMs).toFixed(1)} times the control; mean ${(LOAD_MS / times.length).toFixed(0)}, longest ${times.at(-1).toFixed(0)}`;
      console.log(`figure: beside ${name} (${done} done, ${failed} rejected), a small write takes ${ms}`);
      expect([name, failures, await term()]).toEqual([name, [], firstTerm]);
    }
  },
);
