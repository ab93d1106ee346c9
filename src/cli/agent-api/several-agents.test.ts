import { afterEach, expect, test } from "bun:test";
import { followEvents } from "../../client/index.ts";
import { ParsedArgs } from "../command.ts";
import { Client } from "./client.ts";
import { addressesOf as addressesOfFlags } from "./connection.ts";

const servers: Bun.Server<undefined>[] = [];
afterEach(async () => {
  for (const server of servers.splice(0)) await server.stop(true);
});

/** An agent whose answers to all but probes come from `answer`. */
const OF_AGENT = { headers: { "X-Konsul-Index": "1" } };

function agent(answer: (request: Request) => Response): { readonly address: string; readonly asked: string[] } {
  const asked: string[] = [];
  const server = Bun.serve({
    hostname: "127.0.0.1",
    port: 0,
    fetch: (request) => {
      const { pathname } = new URL(request.url);
      if (pathname === "/health/live") return agentJson({ status: "live" });
      asked.push(`${request.method} ${pathname}`);
      return answer(request);
    },
  });
  servers.push(server);
  return { address: server.url.origin, asked };
}

function clientOf(addresses: readonly string[], timeout = "5s"): Client {
  return new Client(
    new ParsedArgs(
      [],
      new Map([
        ["http-addr", [addresses.join(",")]],
        ["timeout", [timeout]],
      ]),
    ),
  );
}

const NOBODY = "http://127.0.0.1:9";
const noLeader = (): Response => agentJson({ error: "no_leader", message: "none" }, { status: 503 });

test("an agent that cannot be reached is passed over, for reads and for writes", async () => {
  const { address, asked } = agent(() => agentJson({ from: "second" }));
  const client = clientOf([NOBODY, address]);
  expect(await client.json("PUT", "/kv/a", "{}")).toEqual({ from: "second" });
  expect(await client.json("GET", "/kv/a")).toEqual({ from: "second" });
  expect(asked).toEqual(["PUT /kv/a", "GET /kv/a"]);
});

test("a write that an agent may have got is not sent to the next one", async () => {
  const silent = agent(() => new Response(new ReadableStream(), OF_AGENT));
  const other = agent(() => agentJson({}));
  const write = clientOf([silent.address, other.address], "300ms").json("PUT", "/kv/a", "{}");
  expect(await write.catch(String)).toContain("The write may or may not have happened");
  expect([silent.asked, other.asked]).toEqual([["PUT /kv/a"], []]);
});

test("a write waits for a leader, as nothing was written without one", async () => {
  const { address, asked } = agent(() => (asked.length < 3 ? noLeader() : agentJson({ stored: true })));
  expect(await clientOf([address]).json("PUT", "/kv/a", "{}")).toEqual({ stored: true });
  expect(asked.length).toBe(3);
});

test("no leader within --timeout is a failure, in the agent's words", async () => {
  const { address } = agent(noLeader);
  expect(await clientOf([address], "300ms").json("PUT", "/kv/a", "{}").catch(String)).toContain("none (no_leader)");
});

test("an agent that serves nothing is asked once if it is the only one, else the next one responds", async () => {
  const removed = agent(() => agentJson({ error: "untrusted_node", message: "removed" }, { status: 503 }));
  const other = agent(() => agentJson({ from: "second" }));
  expect(await clientOf([removed.address]).json("GET", "/kv/a").catch(String)).toContain("removed (untrusted_node)");
  expect(removed.asked.length).toBe(1);
  expect(await clientOf([removed.address, other.address]).json("GET", "/kv/a")).toEqual({ from: "second" });
});

test("changes are followed on the next agent where one has none to tell any more", async () => {
  const cutOff = agent(() => agentJson({ error: "stale", message: "no leader for long" }, { status: 503 }));
  const other = agent(() => new Response("event: put\nid: 1\ndata: {}\n\n", OF_AGENT));
  const client = clientOf([cutOff.address, other.address]);
  const events = followEvents(client.transport, { scope: { prefix: "" } });
  expect((await events.next()).value).toMatchObject({ name: "put" });
  expect(cutOff.asked).toEqual(["GET /watch"]);
  await events.return(undefined);
});

test("where no agent responds, all of them are named", async () => {
  const failed = await clientOf([NOBODY, "127.0.0.1:11"]).json("GET", "/kv/a").catch(String);
  expect(failed).toContain("None of http://127.0.0.1:9, http://127.0.0.1:11 is reachable. Cannot reach the agent");
});

test("an address is taken as users write it", () => {
  const addressesOf = (list: string) => addressesOfFlags({ one: (flag) => (flag === "http-addr" ? list : "") });
  expect(addressesOf("")).toEqual(["http://127.0.0.1:8888"]);
  expect(addressesOf(" 127.0.0.1:8881 , https://b.example/,\r")).toEqual([
    "http://127.0.0.1:8881",
    "https://b.example",
  ]);
  expect(addressesOf("localhost,[::1]")).toEqual(["http://localhost:8888", "http://[::1]:8888"]);
  expect(() => addressesOf("a:8881,ftp://b")).toThrow('it is "ftp://b"');
  expect(() => addressesOf("8881")).toThrow('must be HOST:PORT or an http or https URL: it is "8881"');
});

test("a read that breaks says nothing of a write, and no message speaks of the runtime's functions", async () => {
  const broken = Bun.listen({
    hostname: "127.0.0.1",
    port: 0,
    socket: { data: (socket) => void socket.end("no HTTP at all\r\n\r\n") },
  });
  for (const address of [`http://127.0.0.1:${broken.port}`, `https://127.0.0.1:${broken.port}`, NOBODY]) {
    const failed = await clientOf([address]).json("GET", "/kv/a").catch(String);
    expect(failed).toContain(address);
    expect(failed).not.toMatch(/write|fetch|verbose|computer|typo/i);
  }
  broken.stop(true);
});

test("a file that is not what its flag wants is named with the flag", () => {
  const clientWith = (flag: string, file: string) => () => new Client(new ParsedArgs([], new Map([[flag, [file]]])));
  expect(clientWith("ca-cert", "/nowhere")).toThrow("Cannot read /nowhere (--ca-cert): there is no such file");
  expect(clientWith("ca-cert", "/dev/null")).toThrow("/dev/null (--ca-cert) contains no PEM certificate");
  expect(clientWith("token-file", "/dev/null")).toThrow("/dev/null (--token-file) contains no token");
});

test("a token that no header can carry is named, and not taken for an agent that is away", () => {
  const withToken = (token: string) => () => new Client(new ParsedArgs([], new Map([["token", [token]]])));
  expect(withToken('{\n  "secret": "s"\n}')).toThrow("--token must be a token of visible ASCII characters");
  expect(withToken("s3cret")).not.toThrow();
});

test("an empty no_proxy does not hide NO_PROXY, so that a token does not go to the proxy", async () => {
  const proxy = agent(() => agentJson({}));
  const before = { ...process.env };
  Object.assign(process.env, { http_proxy: proxy.address, no_proxy: "", NO_PROXY: "agent.invalid" });
  try {
    expect(await clientOf(["http://agent.invalid:1"]).json("GET", "/kv/a").catch(String)).toMatch(
      /no such host|name resolution/,
    );
  } finally {
    for (const name of ["http_proxy", "no_proxy", "NO_PROXY"]) {
      if (before[name] === undefined) delete process.env[name];
      else process.env[name] = before[name];
    }
  }
  expect(proxy.asked).toEqual([]);
});

/** With a header by which the client tells an agent from a proxy. */
function agentJson(body: unknown, { status = 200 } = {}): Response {
  return Response.json(body, { status, headers: { "X-Konsul-Index": "1" } });
}
