// Which agents the command line trusts, and what it says of the others.
import { afterEach, expect, setSystemTime, test } from "bun:test";
import { Client } from "../../src/cli/agent-api/client.ts";
import { ParsedArgs } from "../../src/cli/command.ts";
import { make, type Made } from "../../src/transport/testing/make-certificate.ts";

const DAY_MS = 86_400_000;
const NAMES = [{ type: "ip", value: "127.0.0.1" }] as const;
const [ca, namesake, other] = await Promise.all(["CA", "CA", "other"].map(async (name) => make(name, undefined)));
const servers: Bun.Server<undefined>[] = [];

afterEach(async () => {
  for (const server of servers.splice(0)) await server.stop(true);
});

async function issued(aheadMs = 0) {
  setSystemTime(Date.now() + aheadMs);
  return make("server", ca, [...NAMES]).finally(() => setSystemTime());
}

function clientWith(flags: Record<string, string>) {
  return new Client(new ParsedArgs([], new Map(Object.entries(flags).map(([name, value]) => [name, [value]]))));
}

async function outcome({ cert, key }: Made, trusted: string) {
  const fetch = () => Response.json({}, { headers: { "X-Konsul-Index": "1" } });
  const server = Bun.serve({ hostname: "127.0.0.1", port: 0, tls: { cert, key }, fetch });
  servers.push(server);
  const client = clientWith({ "http-addr": server.url.origin, "ca-cert": trusted });
  return client.json("GET", "/kv/a").then(() => "trusted", String);
}

test("the CA may be given as text: one certificate or several, also on one line", async () => {
  const both = `${other.cert}\n${ca.cert}\n`;
  for (const text of [ca.cert, `\n${ca.cert}`, both, both.replaceAll("\n", " "), both.replaceAll("\n", "\\n")])
    expect(await outcome(await issued(), text)).toBe("trusted");
});

test("text that cannot be used is named by its flag, and never printed", () => {
  const lines = ca.cert.split("\n");
  const incomplete = /^--ca-cert contains an incomplete certificate: copy all its lines, in quotes$/;
  expect(() => clientWith({ "ca-cert": lines.slice(0, -1).join("\n") })).toThrow(incomplete);
  expect(() => clientWith({ "ca-cert": `${other.cert}\n${lines.toSpliced(2, 1).join("\n")}` })).toThrow(incomplete);
  expect(() => clientWith({ "ca-cert": ca.key })).toThrow(/^--ca-cert contains no PEM certificate$/);
  expect(() => clientWith({ "client-key": ca.key })).toThrow(/^--client-key must name a file: it holds PEM text$/);
});

test("the CA of another cluster is named as the cause, whatever its name and the agent's chain", async () => {
  const own = await issued();
  for (const presented of [own, { ...own, cert: `${own.cert}\n${ca.cert}` }])
    for (const { cert } of [namesake, other])
      expect(await outcome(presented, cert)).toMatch(/signed by an unknown CA.*of another cluster/);
});

test("a certificate outside its validity leads to the clocks", async () => {
  expect(await outcome(await issued(-2 * DAY_MS), ca.cert)).toMatch(/it has expired.*Compare the clocks/);
  expect(await outcome(await issued(DAY_MS), ca.cert)).toMatch(/it is not valid yet.*Compare the clocks/);
});
