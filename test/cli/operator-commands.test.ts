// Maintenance, sessions and transactions, on a server with ACLs and a client agent.
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { run } from "../../src/cli/run.ts";
import { startCluster, startMachine, stopAgents, temporaryFolder, type TestAgent } from "../api/agent.ts";
import { until } from "../until.ts";
import { captured } from "./in-process.ts";

let admin: string;
let server: TestAgent;
let machine: TestAgent;

beforeAll(async () => {
  const { peers, nodes, token } = await startCluster({ "acl.enabled": true, "dns.port": 0 }, 1);
  [server, admin] = [nodes[0], token];
  machine = await startMachine(peers, { "acl.enabled": true, "raft.node_name": "m1" });
  await until("the client agent is in the catalog", async () => (await json("machine list")).machines.length === 1);
});
afterAll(stopAgents);

async function konsul(line: string | readonly string[], at = server, token = admin) {
  const words = typeof line === "string" ? line.split(" ") : line;
  const [code, out, problems] = await captured(async () => run([...words, "--http-addr", at.url, `--token=${token}`]));
  return { code, out, problems };
}

async function json(line: string, at = server) {
  const { code, out, problems } = await konsul(`${line} --json`, at);
  expect([line, code, problems]).toEqual([line, 0, ""]);
  return JSON.parse(out);
}

async function tokenWith(name: string, rule: string): Promise<string> {
  await json(`acl policy set ${name} --rule ${rule}`);
  return (await json(`acl token create --policy ${name}`)).secret;
}

async function untilPassing(service: string, ids: readonly string[]): Promise<void> {
  const passing = async () => (await json(`service get ${service} --passing`)).instances.map(({ id }) => id);
  await until(`the passing instances of ${service}`, passing, { equals: ids });
}

const failed = (code: number, text: string) => ({ code, problems: expect.stringContaining(text) });

test("service get names the node of each instance in its last column", async () => {
  await json("service register placed --port 80", machine);
  for (const at of [server, machine]) {
    const table = async () => (await konsul("service get placed", at)).out;
    await until("the node is shown", async () => /WHY +NODE\nplaced .* m1\n$/.test(await table()));
  }
  await json("service deregister placed", machine);
});

test("cluster status counts a single service", async () => {
  await json("service register single --port 80");
  await until("it is counted", async () => (await konsul("cluster status")).out.startsWith("1 service healthy.\n"));
  await json("service deregister single");
});

test("the log of a denial has the key, and no secret", async () => {
  const token = await tokenWith("no-keys", "cluster:read");
  expect((await konsul("kv get app/denied", server, token)).code).toBe(1);
  expect(server.log()).toMatch(/Access was denied.*path=\/kv key=app\/denied actor=/);
  expect(server.log()).not.toContain(token);
});

describe("maintenance", () => {
  test.each(["server", "client"])("of an instance at a %s warns before and when it is the last", async (name) => {
    const at = name === "server" ? server : machine;
    for (const id of ["a", "b"]) await json(`service register ${name} --id ${id} --port 80`, at);
    await untilPassing(name, ["a", "b"]);
    const line = `service maintenance ${name}`;
    expect(await json(`${line} --id a --enable --reason=x&y`, at)).toMatchObject({
      maintenance: true,
      last_instance_of: [],
    });
    await untilPassing(name, ["b"]);
    expect((await konsul(`service get ${name}`)).out).toContain("x&y");
    const impact = async () => (await json(`${line} --id b --enable --dry-run`, at)).last_instance_of;
    await until("the last instance is named", impact, { equals: [name] });
    await untilPassing(name, ["b"]);
    expect(await konsul(`${line} --id b --enable`, at)).toMatchObject(failed(0, `no healthy instance of ${name}`));
    await untilPassing(name, []);
    for (const id of ["a", "b"]) await json(`${line} --id ${id} --disable`, at);
    await untilPassing(name, ["a", "b"]);
    await json(`service deregister ${name} --all`, at);
  });

  test.each(["service maintenance pair --id mine", "machine maintenance m1"])(
    "%s warns if the other instance is drained just before its write",
    async (line) => {
      await json("service register pair --id mine --port 80", machine);
      await json("service register pair --id other --address 192.0.2.1 --port 80");
      await untilPassing("pair", ["mine", "other"]);
      const headers = { authorization: `Bearer ${admin}` };
      await using proxy = Bun.serve({
        hostname: "127.0.0.1",
        port: 0,
        fetch: async (request) => {
          if (request.method === "PUT")
            await server.call("PUT /services/pair/maintenance?id=other&enable=true", undefined, headers);
          return fetch(request.url.replace(proxy.url.origin, server.url), request);
        },
      });
      const drained = await json(`${line} --enable`, { ...server, url: proxy.url.origin });
      await json(`${line} --disable`);
      await json("service deregister pair --id mine", machine);
      await json("service deregister pair --id other");
      expect(drained.last_instance_of).toEqual(["pair"]);
    },
  );

  test("of a node drains its instances, and names the services that have no other", async () => {
    await json("service register only --port 80", machine);
    await json("service register shared --id on-m1 --port 80", machine);
    await json("service register shared --id other --address 192.0.2.1 --port 80");
    await untilPassing("shared", ["on-m1", "other"]);
    expect(await json("machine maintenance m1 --enable --dry-run")).toMatchObject({ last_instance_of: ["only"] });
    await untilPassing("only", ["only"]);
    expect(await konsul("machine maintenance m1 --enable --reason kernel", machine)).toMatchObject(
      failed(0, "m1 (2 service instances) into maintenance\nWarning: this leaves no healthy instance of only"),
    );
    await untilPassing("shared", ["other"]);
    expect((await json("machine list")).machines).toMatchObject([{ name: "m1", maintenance: "kernel" }]);
    // The instance on the drained node does not count as healthy.
    expect(await json("service maintenance shared --id other --enable --dry-run")).toMatchObject({
      last_instance_of: ["shared"],
    });
    const reader = await tokenWith("reader", "cluster:read");
    expect(await konsul("machine maintenance m1 --disable", server, reader)).toMatchObject(failed(1, "denied"));
    await json("machine maintenance m1 --disable");
    await untilPassing("shared", ["on-m1", "other"]);
  });

  test("of a node does not reassure a token that cannot read all services", async () => {
    for (const name of ["seen", "unseen"]) await json(`service register ${name} --port 80`, machine);
    await untilPassing("unseen", ["unseen"]);
    const line = "machine maintenance m1 --enable --dry-run";
    expect((await konsul(line)).problems).not.toContain("cannot read all services");
    for (const [name, rules, named] of [
      ["no-service", "", null],
      ["one-service", " --rule service:exact:seen:read", ["seen"]],
      ["one-denied", " --rule service:prefix::read --rule service:exact:unseen:deny", expect.arrayContaining(["seen"])],
    ] as const) {
      const token = await tokenWith(name, `cluster:admin${rules}`);
      const { code, problems } = await konsul(line, server, token);
      expect([code, problems]).toEqual([0, expect.stringContaining("This token cannot read all services")]);
      expect(problems).not.toMatch(/No service loses|service instance|unseen/);
      const { out } = await konsul(`${line} --json`, server, token);
      expect(JSON.parse(out)).toMatchObject({ services_filtered: true, last_instance_of: named });
    }
  });

  test("works for a token that may register but not read the service", async () => {
    await json("service register blind --port 80");
    const token = await tokenWith("blind", "service:exact:blind:register");
    expect(await konsul("service maintenance blind --enable", server, token)).toMatchObject(failed(0, "Cannot tell"));
    await untilPassing("blind", []);
  });

  test("rejects unknown targets and contradictory flags", async () => {
    await json("service register known --id one --port 80");
    for (const [line, code, text] of [
      ["service maintenance known --enable --dry-run", 1, "There is no instance known of known: use --id"],
      ["service maintenance nothing --enable", 1, "nothing"],
      ["machine maintenance m2 --enable", 1, "m2"],
      ["machine maintenance m1", 2, "--enable or --disable"],
      ["machine maintenance m1 --enable --disable", 2, "--enable or --disable"],
      ["machine maintenance m1 --disable --dry-run", 2, "--dry-run needs --enable"],
    ] as const)
      expect([line, await konsul(line)]).toMatchObject([line, failed(code, text)]);
  });
});

test("a session is created, holds a lock, is renewed and destroyed", async () => {
  const id = (await konsul("session create --ttl 1m --name job --behavior delete --lock-delay 0s", machine)).out.trim();
  const other = (await json("session create --ttl 0")).id;
  expect(await konsul(`kv put lock me --acquire ${id}`)).toMatchObject(failed(0, "Acquired lock"));
  expect(await konsul(`kv put lock you --acquire ${other}`)).toMatchObject(failed(1, "(lock_held)"));
  expect((await konsul("session list --consistent")).out).toMatch(
    new RegExp(`^${id} +job +1m +delete +0ms +lock$`, "m"),
  );
  expect(await json(`session renew ${id}`, machine)).toEqual(await json(`session get ${id}`));
  expect(await konsul(`session delete ${id}`)).toMatchObject(failed(0, "which held 1 lock\n"));
  for (const verb of ["get", "delete"])
    expect(await konsul(`kv ${verb} lock`)).toMatchObject(failed(1, "no such key: lock"));
  for (const verb of ["get", "renew", "delete"]) {
    expect(await konsul(`session ${verb} ${id}`)).toMatchObject(failed(1, "(not_found)"));
    expect(await konsul(["session", verb, ""])).toMatchObject(failed(2, "not a name or an ID"));
  }
  expect(await konsul("session create")).toMatchObject(failed(2, "--ttl is missing"));
  expect(await konsul("session create --ttl 1m --behavior drop")).toMatchObject(failed(1, "behavior"));
});

test("a transaction is applied whole or not at all, however its file was saved", async () => {
  const file = join(temporaryFolder(), "txn.json");
  const txn = async (text: string, flags = "") => {
    writeFileSync(file, text);
    return konsul(`kv txn ${file} ${flags}`.trim(), machine);
  };
  const [absent, set] = [
    '{"op": "check-index", "key": "t/a", "index": 0}',
    '{"op": "set", "key": "t/a", "value": "1\\n"}',
  ];
  expect((await txn(`[${set}]`, "--dry-run")).out).toMatch(/^set +t\/a +created$/m);
  const committed = await txn(`\uFEFF\r\n[${absent},\r\n${set}, {"op": "get", "key": "t/a"}]\r\n`);
  expect(committed.out).toMatch(/^get +t\/a +\d+ +"1\\n"$/m);
  const conflicting = `{"operations": [{"op": "delete", "key": "t/b"}, ${absent}, {"op": "delete", "key": "t/a"}]}`;
  expect(await txn(conflicting)).toMatchObject(failed(1, "nothing was changed: operation 1: "));
  expect(JSON.parse((await txn(conflicting, "--json")).out).errors).toMatchObject([{ error: "cas_conflict" }]);
  for (const [text, reason] of [
    ["", "the file is empty"],
    ["[]", "at least one operation"],
    ['[{"op": "set", "key": "t/a", "value": "2", "cas": 1}]', "operations[0].cas"],
    ['[{"op": "delete", "key": "t/b", "key": "t/a"}]', "key"],
  ])
    expect([text, await txn(text)]).toMatchObject([text, failed(1, reason)]);
  expect((await konsul("kv get t/a")).out).toBe("1\n");
});
