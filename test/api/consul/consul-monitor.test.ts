import { afterAll, expect, test } from "bun:test";
import { startAgent, stopAgents } from "../agent.ts";

afterAll(stopAgents);

const agent = await startAgent();

/** The lines up to the first one with this text. */
async function linesUntil(path: string, text: string) {
  const client = new AbortController();
  const answer = await fetch(`${agent.url}/v1/agent/monitor${path}`, { signal: client.signal });
  expect(answer.headers.get("x-accel-buffering")).toBe("no");
  await agent.call("GET /v1/status/leader");
  let seen = "";
  for await (const part of answer.body.pipeThrough(new TextDecoderStream())) {
    seen += part;
    if (seen.includes(text) && seen.endsWith("\n")) break;
  }
  client.abort();
  const lines = seen.split("\n");
  return lines.slice(0, lines.findIndex((line) => line.includes(text)) + 1);
}

test("the log is streamed at a level of the reader's own, with the level in brackets", async () => {
  const lines = await linesUntil("?loglevel=debug", "/v1/status/leader");
  expect(lines.at(-1)).toMatch(/^\d{4}-\d\d-\d\dT[\d:.]+Z \[DEBUG\] Request completed .*status=200/);
  expect(agent.log()).not.toContain("Request completed");
});

test("?logjson gives objects, and an unknown level is rejected", async () => {
  const [first, ...others] = (await linesUntil("?loglevel=DEBUG&logjson", "/v1/status/leader")).map(JSON.parse);
  expect(first).toMatchObject({ "@level": "info", "@message": "The lines of the log follow" });
  expect(others.at(-1)).toMatchObject({ "@level": "debug", "@message": "Request completed", status: 200 });
  const wrong = await agent.call("GET /v1/agent/monitor?loglevel=loud");
  expect([wrong.status, wrong.text]).toEqual([400, "Unknown log level: loud"]);
});

test("an agent that stops ends the stream", async () => {
  const other = await startAgent();
  const answer = await fetch(`${other.url}/v1/agent/monitor`);
  await other.stop();
  expect(await answer.text().catch(() => "cut")).toBeString();
});

test("the stream ends when its reader may not see the log any more", async () => {
  const closed = await startAgent({ "acl.enabled": true });
  const root = { "x-consul-token": (await closed.call("PUT /v1/acl/bootstrap")).body.SecretID };
  await closed.call("PUT /v1/acl/policy", { Name: "log", Rules: 'agent_prefix "" { policy = "read" }' }, root);
  const { body: made } = await closed.call("PUT /v1/acl/token", { Policies: [{ Name: "log" }] }, root);
  const answer = await fetch(`${closed.url}/v1/agent/monitor`, { headers: { "x-consul-token": made.SecretID } });
  const reader = answer.body.getReader();
  expect((await reader.read()).done).toBe(false);
  await closed.call(`DELETE /v1/acl/token/${made.AccessorID}`, undefined, root);
  expect((await reader.read()).done).toBe(true);
});

test("the log names keys only to a token that may read all keys and services", async () => {
  const closed = await startAgent({ "acl.enabled": true });
  const { SecretID: root } = (await closed.call("PUT /v1/acl/bootstrap")).body;
  const policy = { Name: "log", Rules: 'agent_prefix "" { policy = "read" }' };
  await closed.call("PUT /v1/acl/policy", policy, { "x-consul-token": root });
  const made = await closed.call("PUT /v1/acl/token", { Policies: [{ Name: "log" }] }, { "x-consul-token": root });
  const open = async (token) => fetch(`${closed.url}/v1/agent/monitor`, { headers: { "x-consul-token": token } });
  const streams = await Promise.all([root, made.body.SecretID].map(open));
  await closed.call("GET /kv/payroll/ada");
  const denials = streams.map(async ({ body }) => {
    let seen = "";
    for await (const part of body.pipeThrough(new TextDecoderStream())) if (/denied.*\n/.test((seen += part))) break;
    return /denied .*path=(\S+)/.exec(seen)?.[1];
  });
  expect(await Promise.all(denials)).toEqual(["/kv/payroll/ada", "(hidden)"]);
});
