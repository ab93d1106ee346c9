import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeEach, describe, expect, test } from "bun:test";
import { startAgent, startCluster, stopAgents, temporaryFolder, type TestAgent } from "../api/agent.ts";
import { freePorts } from "../e2e/free-ports.ts";
import { until } from "../until.ts";
import { konsul, startCommand } from "./command.ts";

let agent: TestAgent;
beforeEach(async () => {
  agent ??= await startAgent({ "limits.max_recursive_delete": 5 });
  await agent.call("DELETE /kv/?recurse&limit=1000");
});
afterAll(stopAgents);

const folder = temporaryFolder();
function file(content: string | Uint8Array): string {
  const path = join(folder, `${Bun.hash(content)}.json`);
  writeFileSync(path, content);
  return path;
}

async function stored(): Promise<Readonly<Record<string, string>>> {
  const { body } = await agent.call("GET /kv/?limit=1000");
  return Object.fromEntries(
    body.entries.map(({ key, value, value_base64 }) => [key, value ?? `base64 ${value_base64}`]),
  );
}

test("kv put rejects the value -h without --, as it could ask for help", async () => {
  const run = async (line: string) => (await konsul(line.split(" "), { url: agent.url })).out;
  for (const line of ["kv put -h", "kv put -h v", "kv put dash v -h", "kv put dash --help", "kv get dash -h"])
    expect([line, await run(line)]).toEqual([line, expect.stringContaining("--http-addr")]);
  expect((await konsul("kv put --flags 1 dash -h".split(" "), { url: agent.url })).code).toBe(2);
  await run("kv put --flags 1 dash -- -h");
  expect((await run("kv get dash")).trim()).toBe("-h");
  await run("kv delete dash");
});

describe("kv import", () => {
  const importing = async (content: string | Uint8Array, ...flags: readonly string[]) =>
    konsul(["kv", "import", file(content), ...flags], { url: agent.url });

  test("stores the same values from an export that was made into a list", async () => {
    const list = '[{"key":"q/a","value":"test","flags":0},\n{"key":"q/b","value_base64":"AAH/","flags":7}]';
    expect(await importing(list)).toMatchObject({ code: 0, problems: expect.stringContaining("Imported 2 keys:") });
    expect(await stored()).toEqual({ "q/a": "test", "q/b": "base64 AAH/" });
  });

  test("takes Consul's export, and the lists of its API", async () => {
    const exported = '[\n\t{\n\t\t"key": "c/a",\n\t\t"flags": 0,\n\t\t"value": "dGVzdA=="\n\t}\n]';
    expect((await importing(exported)).code).toBe(0);
    const listed = '[{"LockIndex":0,"Key":"c/b","Flags":0,"Value":"dGVzdA==","CreateIndex":5,"ModifyIndex":5}]';
    expect((await importing(listed)).code).toBe(0);
    expect(await stored()).toEqual({ "c/a": "test", "c/b": "test" });
  });

  test("does not guess whether a value is base64 or text", async () => {
    const sorted = '[{"flags":0,"key":"q/a","value":"test"}]';
    expect(await importing(sorted)).toMatchObject({ code: 1, problems: expect.stringContaining("--consul") });
    expect(await stored()).toEqual({});
    expect((await importing(sorted, "--consul")).code).toBe(0);
    expect(await stored()).toEqual({ "q/a": "base64 test" });
  });

  test("doubts a rewritten file if all its values could be base64", async () => {
    const sorted = (...values) =>
      values.map((value, at) => JSON.stringify({ flags: 0, key: `s/${at}`, value })).join("\n");
    for (const values of [["dGVzdA=="], ["AP8=", "", "AAAA"], ["8080", "prod"]])
      expect(await importing(sorted(...values))).toMatchObject({
        code: 1,
        problems: expect.stringContaining("--consul"),
      });
    for (const list of ['[{"key":"s/0","value":"ODA4MA==","flags":0}]', '[{"key":"s/0","value":"8080"}]'])
      expect((await importing(list)).problems).toContain("--consul");
    expect(await stored()).toEqual({});
    expect((await importing(sorted("8080", "prod", "yes", "AAAA"))).code).toBe(0);
    expect(await stored()).toEqual({ "s/0": "8080", "s/1": "prod", "s/2": "yes", "s/3": "AAAA" });
  });

  test("announces its retries, and waits for an agent that starts late", async () => {
    const input = file('{"key":"r/a","value":"1"}');
    let requestCount = 0;
    const [port] = freePorts(1);
    const serve = () =>
      Bun.serve({
        hostname: "127.0.0.1",
        port,
        fetch: async (request) => {
          const { pathname, search } = new URL(request.url);
          if (pathname === "/kv/txn" && (requestCount += 1) === 2)
            return Response.json({ error: "outcome_unknown", message: "Unknown" }, { status: 504 });
          const { method, headers } = request;
          return fetch(agent.url + pathname + search, { method, headers, body: await request.bytes() });
        },
      });
    const proxy = serve();
    const url = proxy.url.origin;
    expect(await konsul(["kv", "import", input], { url })).toMatchObject({
      code: 0,
      problems: expect.stringContaining("Retrying for up to 60 s: Unknown"),
    });
    await proxy.stop(true);
    await using early = startCommand(["kv", "import", file('{"key":"r/b","value":"2"}')], { url });
    const { value: warning } = await early.stderr.getReader().read();
    expect(new TextDecoder().decode(warning)).toMatch(/Retrying for up to 60 s: .*connection refused/);
    await Bun.sleep(5000);
    using _ = serve();
    expect(await early.exited).toBe(0);
    expect(await stored()).toEqual({ "r/a": "1", "r/b": "2" });
  });

  test("names line, key and cause of a wrong entry, and writes nothing then", async () => {
    const good = '{"key":"u/a","value":"1"}\n';
    for (const [wrong, cause] of [
      [
        '{"key":"u/b","value":"1","flgas":3}',
        'Line 2 of FILE, key "u/b": "flgas" is not a known field (did you mean flags?)',
      ],
      ['{"key":"u/b","value":80}', 'Line 2 of FILE, key "u/b": value must be a string: it is 80'],
      ['{"key":"u/b","value":"1","value_base64":"MQ=="}', "exactly one of value and value_base64 is required"],
      ['{"key":"u/b","value_base64":"x"}', "must be base64"],
      ['{"key":"u/b","value":"1","flags":18446744073709551616}', "from 0 to 2^64-1"],
      ['{"value":"1"}', "Line 2 of FILE has no key"],
      ['{"key":"u/b","value"}', "FILE: line 2: a colon must follow the name"],
      ["nonsense", "Line 2 of FILE is not JSON"],
      ['{"key":"u/b",', "truncated"],
      [`{"key":"u/b","value":"${"x".repeat(3_200_000)}"}`, 'Line 2 of FILE, key "u/b": The value has 3200000 bytes'],
    ] as const) {
      const path = file(good + wrong);
      const { code, problems } = await konsul(["kv", "import", path], { url: agent.url });
      expect([code, problems.replaceAll(path, "FILE")]).toEqual([1, expect.stringContaining(cause)]);
    }
    expect(await stored()).toEqual({});
  }, 300_000);

  test("refuses an empty file, as a failed export leaves one", async () => {
    expect(await importing("")).toMatchObject({ code: 1, problems: expect.stringContaining("did the export fail?") });
    expect((await importing("[]")).code).toBe(0);
  });

  test("takes objects over several lines, marks of editors and standard input", async () => {
    const input =
      '\uFEFF{\r\n  "key": "e/a",\r\n  "value": "a \\"quoted\\" \\\\"\r\n}\r\n\r\n{"key":"e/b","value":"\\\\"}';
    expect((await konsul(["kv", "import", "-"], { url: agent.url, input })).code).toBe(0);
    expect(await stored()).toEqual({ "e/a": 'a "quoted" \\', "e/b": "\\" });
  });
});

test("kv import goes on after a change of leader, and misses no key", async () => {
  const { nodes, leader } = await startCluster();
  const count = 1500;
  const input = Array.from({ length: count }, (_, at) => `{"key":"led/${at}","value":"${at}"}\n`).join("");
  const running = konsul(["kv", "import", "-"], { url: nodes.map(({ url }) => url).join(), input });
  await until(
    "the first key is stored",
    async () => (await leader.call("GET /kv/?prefix=led/&keys&limit=1")).body.keys.length,
    { is: (latest) => latest !== 0, everyMs: 1 },
  );
  await leader.stop();
  expect(await running).toMatchObject({ code: 0, problems: expect.stringContaining(`Imported ${count} keys:`) });
  const [left] = nodes.filter((node) => node !== leader);
  expect((await left.call(`GET /kv/?prefix=led/&keys&consistent&limit=${count}`)).body.keys).toHaveLength(count);
}, 300_000);

test("kv export shows one moment, even if a transaction moves a key between two pages", async () => {
  const { url, call } = await startAgent();
  const lines = Array.from({ length: 1500 }, (_, at) => `{"key":"m/${at}","value":""}`);
  await konsul(["kv", "import"], { url, input: [...lines, '{"key":"z","value":"moved"}'].join("\n") });
  const moving = Bun.serve({
    port: 0,
    hostname: "127.0.0.1",
    fetch: async (request) => {
      const { pathname, search } = new URL(request.url);
      const page = await fetch(`${url}${pathname}${search}`);
      const answer = new Response(await page.bytes(), page);
      const operations = [
        { op: "delete", key: "z" },
        { op: "set", key: "a", value: "moved" },
      ];
      await call("POST /kv/txn", { operations });
      return answer;
    },
  });
  const { out } = await konsul(["kv", "export"], { url: moving.url.origin });
  await moving.stop(true);
  const keys = out
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line).key);
  expect([keys.length, keys.at(-1), keys.includes("a")]).toEqual([1501, "z", false]);
});

test("kv export shows one moment behind a load balancer that asks another server each time", async () => {
  const { nodes, leader, token } = await startCluster({ "acl.enabled": true });
  const headers = { "x-konsul-token": token };
  const names = Array.from({ length: 2100 }, (_, at) => `m/${String(at).padStart(4, "0")}`);
  for (let from = 0; from < names.length; from += 100) {
    const operations = names.slice(from, from + 100).map((key) => ({ op: "set", key, value: "old" }));
    expect((await leader.call("POST /kv/txn", { operations }, headers)).status).toBe(200);
  }
  // As JSON, a page of these is larger than one server hands to another.
  const large = "\0".repeat(400 * 1024);
  for (let at = 0; at < 4; at += 1) await leader.call(`PUT /kv/m/10/${at}`, large, headers);
  for (const { call } of nodes)
    await until(
      "the server has the last key",
      async () => (await call("GET /kv/m/10/3?raw", undefined, headers)).status === 200,
    );
  let asked = 0;
  const balancer = Bun.serve({
    port: 0,
    hostname: "127.0.0.1",
    fetch: async ({ url, method, headers: given }) => {
      const { pathname, search } = new URL(url);
      if (asked > 0) await leader.call("PUT /kv/m/2099", "new", headers);
      asked += 1;
      return fetch(`${nodes[asked % 3].url}${pathname}${search}`, { method, headers: given });
    },
  });
  const environment = { KONSUL_TOKEN: token };
  const { code, out, problems } = await konsul(["kv", "export", "m/"], { url: balancer.url.origin, environment });
  expect([code, problems]).toEqual([0, ""]);
  const found = out
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line));
  expect(found.map(({ key }) => key)).toEqual([...names, ...[0, 1, 2, 3].map((at) => `m/10/${at}`)].toSorted());
  expect([found.at(-1).value, found.filter(({ value }) => value === large).length]).toEqual(["old", 4]);
  for (const { call } of nodes)
    expect((await call("GET /kv/?prefix=m/&at=1", undefined, headers)).body.entries).toEqual([]);
  await balancer.stop(true);
});

test("kv export and kv import carry any key and value over", async () => {
  const entries = { "x/ä": "ö\n", "x/bytes": "base64 AP8=", "x/empty": "" };
  await agent.call("PUT /kv/x%2F%C3%A4", "ö\n");
  await agent.call("PUT /kv/x/bytes", new Uint8Array([0, 255]));
  await agent.call("PUT /kv/x/empty", "");
  for (const flags of [[], ["--consul"]]) {
    const { out } = await konsul(["kv", "export", "x/", ...flags], { url: agent.url });
    await agent.call("DELETE /kv/x/?recurse");
    expect((await konsul(["kv", "import"], { url: agent.url, input: out })).code).toBe(0);
    expect(await stored()).toEqual(entries);
  }
});

describe("kv delete --recurse", () => {
  test("deletes more keys than one write may, and with an empty prefix all", async () => {
    for (let at = 0; at < 12; at += 1) await agent.call(`PUT /kv/many/${at}`, "");
    await agent.call("PUT /kv/other", "");
    const limited = await konsul(["kv", "delete", "many/", "--recurse", "--limit", "2"], { url: agent.url });
    expect(limited.problems).toStartWith("Deleted 2 keys\nMore keys are left\n");
    const rest = await konsul(["kv", "delete", "many/", "--recurse"], { url: agent.url });
    expect([rest.code, rest.problems]).toEqual([0, expect.stringContaining("Deleted 10 keys\n")]);
    expect(await stored()).toEqual({ other: "" });
    expect((await konsul(["kv", "delete", "", "--recurse"], { url: agent.url })).problems).toStartWith(
      "Deleted 1 key\n",
    );
  });
});
