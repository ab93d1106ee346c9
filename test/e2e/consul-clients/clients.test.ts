import { afterAll, expect, test } from "bun:test";
import { existsSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import Consul from "consul";
import { requires } from "../../requires.ts";
import { cleanUp, KONSUL, temporaryFolder } from "../agent-process.ts";
import { startThreeNodes } from "../three-nodes.ts";
import { until } from "../../until.ts";

afterAll(cleanUp);

const PYTHON = "/usr/bin/python3";
const GO = process.env["KONSUL_CONSUL_GO_CLIENT"] ?? "";

const GO_TESTS = process.env["KONSUL_CONSUL_GO_TESTS"] ?? "";

const hasPython = existsSync(PYTHON) && Bun.spawnSync([PYTHON, "-c", "import consul"]).exitCode === 0;

function clientOf(url: string): Consul {
  const { hostname, port } = new URL(url);
  return new Consul({ host: hostname, port: Number(port) });
}

/** Repeats an attempt, as clients do while another server takes over. */
async function patiently<T>(attempt: () => Promise<T>): Promise<T> {
  const tried = await until("the attempt succeeds", async () => (await Promise.allSettled([attempt()]))[0], {
    is: ({ status }) => status === "fulfilled",
  });
  return (tried as PromiseFulfilledResult<T>).value;
}

test("npm's client locks, watches and goes on when the leader is killed", async () => {
  const { leader, followers } = await startThreeNodes();
  const [first, second] = [clientOf(followers[0].url), clientOf(followers[1].url)];
  expect(await first.kv.set("npm/a", "1")).toBe(true);
  expect(await second.kv.get("npm/a")).toMatchObject({ Key: "npm/a", Value: "1" });
  expect(await second.kv.get("npm/none")).toBeUndefined();
  const { ID } = await first.session.create({ ttl: "60s", lockdelay: "0s" });
  expect(await first.kv.set({ key: "npm/lock", value: "first", acquire: ID })).toBe(true);
  const other = await second.session.create({ ttl: "60s" });
  expect(await second.kv.set({ key: "npm/lock", value: "second", acquire: other.ID })).toBeFalsy();

  const seen: unknown[] = [];
  const watch = second.watch({ method: second.kv.get.bind(second.kv), options: { key: "npm/a" }, backoffFactor: 50 });
  watch.on("change", (entry: { readonly Value: string }) => void seen.push(entry.Value));
  await until("the watch reports the value", () => seen.length, { is: (count) => count !== 0 });

  await leader.end("SIGKILL");
  expect(await patiently(async () => first.kv.set("npm/a", "2"))).toBe(true);
  await until("the watch reports the value", () => seen.includes("2"));
  watch.end();
  expect(await patiently(async () => first.session.renew(ID))).toMatchObject([{ ID, TTL: "60s" }]);
  expect(await second.kv.get("npm/lock")).toMatchObject({ Session: ID, LockIndex: 1 });
  await patiently(async () => first.session.destroy(ID));
  expect(await patiently(async () => second.kv.set({ key: "npm/lock", value: "second", acquire: other.ID }))).toBe(
    true,
  );
  const done = await second.transaction.create([{ KV: { Verb: "get", Key: "npm/lock" } }]);
  expect(done.Results).toMatchObject([{ KV: { LockIndex: 2, Session: other.ID } }]);
});

test.if(requires(["python3-consul", hasPython]))(
  "Debian's python3-consul keeps its lock when the leader is killed",
  async () => {
    const { leader, followers } = await startThreeNodes();
    const { hostname, port } = new URL(followers[0].url);
    const script = join(import.meta.dir, "python.py");
    const client = Bun.spawn([PYTHON, script, hostname, port], { stdin: "pipe", stdout: "pipe", stderr: "pipe" });
    const reader = client.stdout.getReader();
    let said = "";
    while (!said.includes("\n")) {
      const part = await reader.read();
      if (part.done) break;
      said += new TextDecoder().decode(part.value);
    }
    expect(said).toBe("elected\n");
    await leader.end("SIGKILL");
    void client.stdin.write("\n");
    await client.stdin.end();
    expect([await new Response(client.stderr).text(), await client.exited]).toEqual(["", 0]);
  },
);

/** A build of `go.go` with the module github.com/hashicorp/consul/api. */
test.if(requires(["KONSUL_CONSUL_GO_CLIENT", GO !== ""]))(
  "Consul's own Go client locks, takes part in semaphores, and reads the data for operators",
  async () => {
    const { followers } = await startThreeNodes();
    const client = Bun.spawnSync([GO, followers[0].url]);
    expect([client.stdout.toString(), client.stderr.toString()]).toEqual(["done\n", ""]);
  },
);

/** A build of the tests of that module: `go test -c` in a copy of it. They start their servers as `consul agent`. */
test.if(requires(["KONSUL_CONSUL_GO_TESTS", GO_TESTS !== ""]))(
  "Consul's Go client passes its tests of ACLs and queries",
  () => {
    const folder = temporaryFolder();
    symlinkSync(KONSUL, join(folder, "consul"));
    const env = { ...process.env, PATH: `${folder}:${process.env["PATH"]}`, TMPDIR: folder };
    const run = Bun.spawnSync(
      [GO_TESTS, "-test.v", "-test.parallel=2", "-test.run=^TestAPI_(ACL|AuthMethod|PreparedQuery)"],
      { env },
    );
    const output = run.stdout.toString();
    expect([run.exitCode, output]).toEqual([0, expect.stringContaining("--- PASS: TestAPI_AuthMethod_List")]);
    expect(output).toContain("--- PASS: TestAPI_PreparedQuery ");
  },
);
