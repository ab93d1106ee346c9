// The commands run as processes, because the runtime reads the proxy from their environment.
import { createServer } from "node:net";
import { afterAll, expect, test } from "bun:test";
import { konsul } from "../command.ts";

const ADVICE = "A proxy is set, and may be the cause: to connect directly, list the host in no_proxy";
/** Nothing listens on port 1. */
const AGENT = "https://agent.invalid:1";
const PASSWORD = "pa55word";

let tunnelCount = 0;
const proxy = createServer((socket) => {
  socket.on("error", () => undefined);
  socket.once("data", () => {
    tunnelCount += 1;
    socket.end("HTTP/1.1 403 Forbidden\r\nContent-Length: 0\r\n\r\n");
  });
});
await new Promise<void>((resolve) => void proxy.listen(0, "127.0.0.1", resolve));
afterAll(() => void proxy.close());

const REFUSING = `http://user:${PASSWORD}@127.0.0.1:${proxy.address().port}`;
const DOWN = `http://user:${PASSWORD}@127.0.0.1:1`;

async function run(line: string, url: string, variables: Record<string, string>) {
  const [argv0, ...words] = line.split(" ");
  return konsul(words, { argv0, url, environment: { CONSUL_HTTP_ADDR: url, ...variables } });
}

test.each([
  ["refuses the tunnel", REFUSING],
  ["is down", DOWN],
  ["does not resolve", `http://user:${PASSWORD}@proxy.invalid:1`],
])("a proxy that %s is named as a cause, without its URL", async (_, https_proxy) => {
  const lines = ["konsul cluster leader", "consul kv get a", `konsul migrate --from-etcd ${AGENT}`];
  for (const line of lines) {
    const { code, problems } = await run(line, AGENT, { https_proxy });
    expect([line, code, problems]).toEqual([line, 1, expect.stringContaining(ADVICE)]);
    expect(problems).not.toMatch(new RegExp(`${PASSWORD}|127\\.0\\.0\\.1|proxy\\.invalid`));
  }
});

test("a write that the proxy rejects has no unknown outcome, and several agents get the advice too", async () => {
  const { problems } = await run("konsul kv put a 1 --timeout 1s", AGENT, { https_proxy: REFUSING });
  expect(problems).toContain(`(the proxy rejected the connection with status 403). ${ADVICE}`);
  expect(problems).not.toContain("may or may not");
  const several = await run("konsul kv get a", `${AGENT},https://other.invalid:1`, { https_proxy: DOWN });
  expect(several.problems).toContain(ADVICE);
});

test.each([
  [AGENT, {}, false],
  [AGENT, { HTTPS_PROXY: REFUSING, https_proxy: "" }, true],
  [AGENT, { ALL_PROXY: REFUSING }, true],
  ["https://localhost:1", { https_proxy: REFUSING }, false],
  ["https://127.0.0.1:1", { https_proxy: REFUSING }, false],
  ["https://[::1]:1", { https_proxy: REFUSING }, false],
])("a proxy is used and named if one is set, except for loopback: %s, case %#", async (url, variables, isProxied) => {
  const before = tunnelCount;
  const { problems } = await run("consul kv get a", url, variables);
  expect([tunnelCount > before, problems.includes(ADVICE)]).toEqual([isProxied, isProxied]);
});
