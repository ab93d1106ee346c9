import { afterEach, describe, expect, test } from "bun:test";
import { until } from "../until.ts";
import { cleanUp, konsul, KONSUL, startAgent, tracked, type AgentProcess } from "./agent-process.ts";
import { startThreeNodes } from "./three-nodes.ts";

afterEach(cleanUp);

interface Answer {
  readonly status: number;
  readonly body: {
    readonly error?: string;
    readonly message?: string;
    readonly field?: string;
    readonly missing?: string;
    readonly secret?: string;
    readonly accessor_id?: string;
    readonly reset_index?: number;
    readonly policies?: readonly unknown[];
    readonly tokens?: readonly unknown[];
  };
}

async function call(node: AgentProcess, token: string, request: string, body?: unknown): Promise<Answer> {
  const [method = "", path = ""] = request.split(" ");
  const headers: Record<string, string> = token === "" ? {} : { "X-Konsul-Token": token };
  if (typeof body === "object") headers["Content-Type"] = "application/json";
  const sent = body === undefined ? {} : { body: typeof body === "string" ? body : JSON.stringify(body) };
  const answer = await fetch(`${node.url}${path}`, { method, headers, ...sent });
  const text = await answer.text();
  const fields: Answer["body"] = text.startsWith("{") ? Object(JSON.parse(text)) : {};
  return { status: answer.status, body: fields };
}

async function bootstrap(node: AgentProcess): Promise<string> {
  const { status, body } = await call(node, "", "POST /acl/bootstrap");
  expect(status).toBe(200);
  return body.secret ?? "";
}

describe("access control of one node", () => {
  test("is used from the command line", async () => {
    const { url } = await startAgent(["--dev", "--acl-enabled"]);
    const root = (await konsul(["acl", "bootstrap"], { url })).out.trim();
    const withRoot = ["--token", root];
    const set = ["acl", "policy", "set", "web", "--rule", "kv:prefix:web/:read,write", "--rule", "cluster:read"];
    expect((await konsul([...set, ...withRoot], { url })).code).toBe(0);
    const secret = (await konsul(["acl", "token", "create", "--policy", "web", ...withRoot], { url })).out.trim();
    expect((await konsul(["kv", "put", "web/a", "1", "--token", secret], { url })).code).toBe(0);
    const denied = await konsul(["kv", "put", "other", "1", "--token", secret], { url });
    expect([denied.code, denied.problems]).toEqual([1, expect.stringContaining('kv:write on "other"')]);
    expect((await konsul(["acl", "token", "get", "--token", secret], { url })).out).toContain("web");
    const own = await konsul(["acl", "token", "get", "--token", secret, "--json"], { url });
    const { accessor_id: accessor = "" }: { readonly accessor_id?: string } = JSON.parse(own.out);
    for (const [words, wanted] of [
      [["--description", "shop"], { description: "shop", policies: ["web"] }],
      [["--policy", "global-management"], { description: "shop", policies: ["global-management"] }],
      [["--policy", "web"], { description: "shop", policies: ["web"] }],
    ] as const) {
      expect((await konsul(["acl", "token", "update", accessor, ...words, ...withRoot], { url })).code).toBe(0);
      const now = await konsul(["acl", "token", "get", accessor, "--json", ...withRoot], { url });
      expect(JSON.parse(now.out)).toMatchObject(wanted);
    }
    for (const policies of [["--policy", "web"], ["--no-policies"]]) {
      const words = ["acl", "token", "update", "anonymous", ...policies, ...withRoot];
      expect((await konsul(words, { url })).code).toBe(0);
      const code = policies.includes("web") ? 0 : 1;
      expect((await konsul(["kv", "get", "web/a"], { url })).code).toBe(code);
    }
    expect((await konsul(["acl", "policy", "get", "web", ...withRoot], { url })).out).toContain("web/");
    expect((await konsul(["acl", "token", "list", ...withRoot], { url })).out).toContain("global-management");
    expect((await konsul(["acl", "policy", "list", ...withRoot], { url })).out).toContain("web");
    expect((await konsul(["acl", "policy", "delete", "web", ...withRoot], { url })).problems).toContain(
      "has this policy",
    );
    expect((await konsul(["acl", "policy", "set", "x", ...withRoot], { url })).code).toBe(2);
  });
});

async function metricsOf(node: AgentProcess, token: string): Promise<string> {
  return (await fetch(`${node.url}/metrics`, { headers: { "X-Konsul-Token": token } })).text();
}

test("a restarted node honours rights given meanwhile, also before it hears of a leader", async () => {
  let root = "";
  const { nodes, followers, leader, urls, restart } = await startThreeNodes(
    ["--acl-enabled"],
    async (first) => (root = await bootstrap(first)),
  );
  const [again, other] = followers;
  const at = nodes.indexOf(again);
  const node = { ...again, url: urls[at] ?? "" };
  expect((await call(leader, root, "PUT /kv/a", "1")).status).toBe(200);
  expect((await call(node, root, "POST /cluster/snapshot?local")).status).toBe(200);
  const rules = [{ resource: "kv", prefix: "", capabilities: ["read"] }];
  expect((await call(leader, root, "PUT /acl/policies/readers", { rules })).status).toBe(200);
  expect((await call(leader, root, "PUT /acl/tokens/anonymous", { policies: ["readers"] })).status).toBe(200);
  await again.end("SIGKILL");
  for (const { child } of [leader, other]) child.kill("SIGSTOP");
  const started = restart(at);
  const reasonOf = async (): Promise<unknown> => {
    const answer = await fetch(`${node.url}/health/ready`).catch(() => undefined);
    return Object(await answer?.json()).reason;
  };
  await until("no leader is known", reasonOf, { equals: "no cluster leader" });
  expect((await call(node, "", "GET /kv/a?consistent=false")).status).toBe(503);
  // Somebody must be able to save the data of a cluster that is gone.
  expect((await call(node, root, "GET /kv/a?consistent=false")).status).toBe(200);
  for (const { child } of [leader, other]) child.kill("SIGCONT");
  const statuses = new Set<number>();
  const read = async () => statuses.add((await call(node, "", "GET /kv/a?consistent=false")).status);
  await until("a read succeeds", read, { is: () => statuses.has(200), everyMs: 0 });
  expect([...statuses].filter((status) => status !== 503)).toEqual([200]);
  await started;
}, 300_000);

test("a node without a leader for long refuses requests only for now: konsul kv watch waits for it", async () => {
  let root = "";
  const { followers, leader } = await startThreeNodes(
    ["--acl-enabled", "--acl-max-stale=1s"],
    async (first) => (root = await bootstrap(first)),
  );
  const [node, other] = followers;
  const rules = [{ resource: "kv", prefix: "", capabilities: ["read", "list"] }];
  expect((await call(node, root, "PUT /acl/policies/reader", { rules })).status).toBe(200);
  const { body } = await call(node, root, "POST /acl/tokens", { policies: ["reader"] });
  const { secret = "" } = body;
  expect((await call(node, secret, "GET /kv/a?consistent=false")).status).toBe(404);
  for (const { child } of [leader, other]) child.kill("SIGSTOP");
  const answer = await until("the node is stale", () => call(node, secret, "GET /kv/a?consistent=false"), {
    is: ({ status }) => status !== 404,
  });
  expect([answer.status, answer.body.error]).toEqual([503, "stale"]);
  const words = ["kv", "watch", "a", "--http-addr", node.url, "--token", secret];
  const watcher = tracked(Bun.spawn([KONSUL, ...words], { stdout: "pipe", stderr: "pipe" }));
  expect(new TextDecoder().decode((await watcher.stderr.getReader().read()).value)).toMatch(/\(stale\).*Retrying/);
  for (const { child } of [leader, other]) child.kill("SIGCONT");
  await until("the watch is open", async () => (await metricsOf(node, root)).includes("konsul_watchers 1"));
  await until("a write succeeds", async () => (await call(node, root, "PUT /kv/a", "1")).status, { equals: 200 });
  expect(new TextDecoder().decode((await watcher.stdout.getReader().read()).value)).toBe("put a 1\n");
}, 300_000);
