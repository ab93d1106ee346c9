// What Consul's commands are given, such as files, without a process for each command.
import { afterAll, beforeAll, expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { runConsul } from "../../src/cli/consul/run.ts";
import { captured } from "./in-process.ts";
import { startAgent, startCluster, stopAgents, temporaryFolder } from "../api/agent.ts";

const folder = temporaryFolder();
const before = process.cwd();

beforeAll(async () => {
  process.env["CONSUL_HTTP_ADDR"] = (await startAgent()).url;
  process.chdir(folder);
});

afterAll(async () => {
  process.chdir(before);
  delete process.env["CONSUL_HTTP_ADDR"];
  await stopAgents();
});

const consul = async (...words: readonly string[]) => captured(async () => runConsul(words));
const save = (name: string, bytes: string | Uint8Array) => writeFileSync(join(folder, name), bytes);

test("files in another encoding are rejected by name, as other data than theirs would be stored", async () => {
  const keys = '[{ "key": "für", "flags": 0, "value": "" }]';
  const service = 'service { name = "für" }';
  for (const [words, name, text] of [
    [["kv", "import", "@latin.json"], "latin.json", keys],
    [["services", "register", "latin.hcl"], "latin.hcl", service],
    [["acl", "policy", "create", "-name=p", "-rules=@rules.hcl"], "rules.hcl", 'key_prefix "für/" {}'],
    [["validate", "agent.json"], "agent.json", '{"node_name": "für"}'],
  ] as const) {
    save(name, Buffer.from(text, "latin1"));
    expect(await consul(...words)).toEqual([
      1,
      "",
      expect.stringMatching(new RegExp(`^(?:Cannot read ${name}: it|Line 1 of ${name}) is not UTF-8: `)),
    ]);
  }
  save("marked.json", `\uFEFF${keys}`);
  expect(await consul("kv", "import", "@marked.json")).toEqual([0, "Imported: für\n", ""]);
  save("marked.hcl", `\uFEFF${service}`);
  expect(await consul("services", "register", "marked.hcl")).toEqual([0, "Registered service: für\n", ""]);
  expect(await consul("services", "deregister", "marked.hcl")).toEqual([0, "Deregistered service: für\n", ""]);
});

test("files that are missing, empty or broken are named with the cause", async () => {
  save("empty.json", "");
  save("value.json", '[\n{ "key": "a", "flags": 0, "value": "no base64" }\n]');
  save("broken.hcl", "service {");
  save("commented", "# made by hand\nsecret\n");
  for (const [words, problem] of [
    [["kv", "import", "@empty.json"], "There is nothing in empty.json: did the export fail?"],
    [["kv", "import", "@value.json"], 'Line 2 of value.json, key "a": the value must be base64 with padding'],
    [["services", "register", "broken.hcl"], "Error parsing broken.hcl: "],
    [
      ["kv", "get", "-token-file=commented", "a"],
      "commented (-token-file) must contain only tokens, one per line: remove",
    ],
    [["kv", "get", "-token=é", "a"], "-token must be a token of visible ASCII characters"],
    [["kv", "put", "-base64", "a", "no base64"], "Cannot base64 decode data"],
    [["snapshot", "save", "none/file"], "Cannot write none/file: the directory"],
    ...[
      ["kv", "put", "a", "@none"],
      ["kv", "import", "@none"],
      ["kv", "get", "-token-file=none", "a"],
      ["kv", "get", "-ca-file=none", "a"],
      ["services", "register", "none"],
      ["snapshot", "restore", "none"],
      ["validate", "none"],
    ].map((line) => [line, "Cannot read none"] as const),
  ] as const) {
    const [code, out, problems] = await consul(...words);
    expect([words, code, out, String(problems).trimEnd().split("\n")]).toEqual([
      words,
      1,
      "",
      [expect.stringContaining(problem)],
    ]);
  }
});

test("words that would have another effect than the wanted one are rejected by name", async () => {
  save("port.hcl", 'service { name = "web" address = "10.0.0.1:80" }');
  const at = `-http-addr=${process.env["CONSUL_HTTP_ADDR"]}`;
  for (const [line, problem] of [
    [`${at} kv get a`, `${at} must follow the command`],
    ["-autocomplete-install", "see konsul completion"],
    ["tls cert renew server.pem", "consul tls cert create"],
    ["watch -type=service -service=web -state=passing true", "Invalid parameters: state"],
    ["watch -type=checks -state=failing true", "Unsupported state: failing"],
    ["watch -type=key -key=a -filter=x true", "Invalid parameters: filter"],
    ["services register -name=web -address=10.0.0.1:80", "must not contain a port: 10.0.0.1:80"],
    ["services register -name=web -address=[::1]:80", "must not contain a port: [::1]:80"],
    ["services register port.hcl", "must not contain a port: 10.0.0.1:80"],
    ["kv put -flags=1.5 a", 'invalid value "1.5" for flag -flags'],
    ["services register -name=web -tag=a -address=0.0.0.0", 'Error registering service "web": '],
    ["services deregister -id=none", 'Error deregistering service "none": '],
    ["debug -capture=pprof", "konsul debug --profile"],
    ["debug -duration=0s", "-duration must be longer than 0"],
  ])
    expect([line, await consul(...line.split(" "))]).toEqual([line, [1, "", expect.stringContaining(problem)]]);
  expect(await consul("catalog", "services")).toEqual([0, "consul\n", ""]);
});

test("numbers may be written in hexadecimal digits, as in Go", async () => {
  expect((await consul("kv", "put", "-flags=0xffffffffffffffff", "hex"))[0]).toBe(0);
  const [, out] = await consul("kv", "get", "-detailed", "hex");
  expect(out).toMatch(/^Flags +18446744073709551615$/m);
});

test("debug writes what the agent gives into an archive, and replaces no older one", async () => {
  const line = ["debug", "-duration=300ms", "-interval=100ms", "-output=record"];
  expect(await consul(...line)).toEqual([0, "Saved debug archive: record.tar.gz\n", ""]);
  const files = await new Bun.Archive(await Bun.file("record.tar.gz").bytes()).files();
  const text = async (name: string) => files.get(`record/${name}`)?.text();
  expect([...files.keys()].toSorted()).toEqual(
    ["agent.json", "consul.log", "host.json", "members.json", "metrics.json"].map((name) => `record/${name}`),
  );
  expect(JSON.parse((await text("agent.json")) ?? "").Config.Datacenter).toBe("dc1");
  expect(JSON.parse((await text("metrics.json"))?.split("\n")[0] ?? "").Gauges).toEqual(expect.any(Array));
  expect(await text("consul.log")).toContain("The lines of the log follow");
  expect(await consul(...line)).toEqual([1, "", "record.tar.gz already exists: name another one with -output\n"]);
});

test("debug ends also if its duration is over before the agent's log begins", async () => {
  const line = ["debug", "-duration=1ms", "-capture=logs", "-output=short"];
  const agent = process.env["CONSUL_HTTP_ADDR"];
  using slow = Bun.serve({
    hostname: "127.0.0.1",
    port: 0,
    fetch: async ({ url }) => {
      await Bun.sleep(50);
      return fetch(`${agent}${new URL(url).pathname}`);
    },
  });
  expect(await consul(...line, `-http-addr=${slow.url.origin}`)).toEqual([
    0,
    "Saved debug archive: short.tar.gz\n",
    "",
  ]);
});

test("a key that no path can name is rejected, as its path would delete all keys", async () => {
  expect((await consul("kv", "put", "kept", "1"))[0]).toBe(0);
  for (const words of [
    ["delete", "-recurse", "a/.."],
    ["put", "a/../kept", "2"],
  ])
    expect(await consul("kv", ...words)).toEqual([1, "", expect.stringContaining('the segments "." and ".."')]);
  expect(await consul("kv", "get", "kept")).toEqual([0, "1\n", ""]);
});

test("a service identity may name the datacenters where it counts", async () => {
  const { url, call } = await startAgent({ "acl.enabled": true });
  const { secret } = (await call("POST /acl/bootstrap")).body;
  const create = ["acl", "token", "create", `-http-addr=${url}`, `-token=${secret}`, "-format=json"];
  const [code, out] = await consul(...create, "-service-identity=web:dc1,dc2", "-service-identity=db");
  expect([code, JSON.parse(String(out)).ServiceIdentities]).toEqual([
    0,
    [{ ServiceName: "web", Datacenters: ["dc1", "dc2"] }, { ServiceName: "db" }],
  ]);
});

test("an agent that cannot be reached is explained in words, not in codes of the runtime", async () => {
  const agent = process.env["CONSUL_HTTP_ADDR"] ?? "";
  // As a socket whose agent has ended.
  save("socket", "");
  const socket = `unix://${join(folder, "socket")}`;
  const refused = await consul("members", `-http-addr=${socket}`);
  expect(refused).toEqual([1, "", `Cannot reach the agent at ${socket}: connection refused\n`]);
  const [, , problems] = await consul("members", `-http-addr=${agent.replace("http", "https")}`);
  expect(problems).toContain("it has no TLS on this port, or requires a client certificate");
});

test("members are sorted, filtered, and named with their datacenter on request", async () => {
  const { nodes } = await startCluster();
  const at = `-http-addr=${nodes[2].url}`;
  const names = async (...words: readonly string[]) => {
    const [, out] = await consul("members", at, ...words);
    return String(out)
      .trim()
      .split("\n")
      .slice(1)
      .map((line) => line.split(" ")[0]);
  };
  const all = await names();
  expect(all).toEqual(expect.arrayContaining(["node-1", "node-2"]));
  expect(all).toEqual(all.toSorted());
  expect(await names("-wan")).toEqual(all.map((name) => `${name}.dc1`));
  expect(await consul("force-leave", at, "node-1")).toEqual([1, "", expect.stringContaining("node-1 was not removed")]);
  expect(await names()).toEqual(all);
  expect(await names("-status=(?i)^ALIVE$")).toEqual(all);
  expect(await consul("members", "-status=(")).toEqual([
    1,
    "",
    expect.stringContaining("Failed to compile status regexp"),
  ]);
  expect(await names("-filter=Name != `node-1`")).toEqual(all.filter((name) => name !== "node-1"));
});

test("a service's field that a file assigns twice has its last value, with a warning", async () => {
  save("twice.hcl", 'service { name = "a"\nname = "twice" }');
  const warning = expect.stringContaining("twice.hcl line 2: name replaces its value of line 1");
  expect(await consul("services", "register", "twice.hcl")).toEqual([0, expect.stringContaining("twice"), warning]);
});

test("the lists of HCL are appended, also if no file name tells the format, and those of JSON are replaced", async () => {
  save("hcl", 'services = [{ name = "first" }]\nservices = [{ name = "second" }]');
  save("json", '{"services": [{"name": "first"}], "services": [{"name": "second"}]}');
  const [first, second] = ["Registered service: first\n", "Registered service: second\n"];
  expect(await consul("services", "register", "hcl")).toEqual([0, first + second, ""]);
  expect(await consul("services", "register", "json")).toEqual([0, second, expect.stringContaining("replaces")]);
});
