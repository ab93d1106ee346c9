// Both clients against a server that knows only tokens and certificates. `test/e2e/long-running` has the commands.
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, spyOn, test } from "bun:test";
import { Client } from "../../src/cli/agent-api/client.ts";
import { ParsedArgs } from "../../src/cli/command.ts";
import { ConsulClient } from "../../src/cli/consul-api/client.ts";
import { stderr } from "../../src/cli/terminal/standard-output.ts";
import { make } from "../../src/transport/testing/make-certificate.ts";
import { cleanUp, stopAtCleanUp, temporaryFolder } from "../e2e/agent-process.ts";
import { until } from "../until.ts";

const AGENT = { "X-Konsul-Index": "1", "X-Konsul-Cluster": "one.1" };
const HOST = [{ type: "ip", value: "127.0.0.1" }] as const;
let file = "";
let log = "";

beforeEach(() => {
  const folder = temporaryFolder();
  const before = process.env["XDG_STATE_HOME"];
  process.env["XDG_STATE_HOME"] = folder;
  mkdirSync(join(folder, "konsul"));
  file = join(folder, "konsul", "logins.json");
  log = "";
  const spy = spyOn(stderr, "write").mockImplementation((text) => Boolean((log += String(text))));
  stopAtCleanUp(() => {
    spy.mockRestore();
    if (before === undefined) delete process.env["XDG_STATE_HOME"];
    else process.env["XDG_STATE_HOME"] = before;
  });
});
afterEach(cleanUp);

/** `sent` has the token of each request. `before` may respond in the server's place. */
function serve(tls?: Bun.TLSOptions, port = 0) {
  const state = { valid: ["first"], denied: [""], sent: [] as unknown[], before: (): Response | void => {} };
  const fetch = ({ url, headers }: Request) => {
    if (url.endsWith("/acl/oidc/methods")) return Response.json({}, { headers: AGENT });
    const token = headers.get("x-konsul-token") ?? headers.get("x-consul-token") ?? "none";
    state.sent.push(token);
    const isDenied = state.denied.includes(token);
    if (tls !== undefined || state.valid.includes(token))
      return state.before() ?? Response.json({}, { headers: AGENT });
    if (url.includes("/v1/")) return new Response(isDenied ? "Permission denied" : "ACL not found", { status: 403 });
    const body = { error: isDenied ? "permission_denied" : "unauthenticated", message: "No" };
    return Response.json(body, { status: isDenied ? 403 : 401, headers: AGENT });
  };
  const server = Bun.serve({ hostname: "127.0.0.1", port, fetch, ...(tls && { tls }) });
  const stop = async () => server.stop(true);
  stopAtCleanUp(() => void stop());
  return Object.assign(state, { url: server.url.origin, port: server.port, stop });
}

const argsOf = (flags: Record<string, string>) =>
  new ParsedArgs([], new Map(Object.entries(flags).map(([name, value]) => [name, [value]])));
const outcomeOf = async (request: Promise<unknown>) => request.then(() => "served", String);

/** Each returns a function that sends one request. */
const CLIENTS = {
  konsul: (flags) => {
    const client = new Client(argsOf(flags));
    return async (method: "GET" | "PUT" = "GET") => outcomeOf(client.json(method, "/kv/a"));
  },
  consul: ({ "ca-cert": ca, ...flags }) => {
    const client = new ConsulClient(argsOf({ ...flags, ...(ca && { "ca-file": ca }) }));
    return async (method: "GET" | "PUT" = "GET") => outcomeOf(client.request("kv/a", { method }));
  },
};
const asLogin = (url: string, secret: string, cluster = "one") =>
  JSON.stringify({ logins: [{ addresses: [url], cluster, secret, expires_at: null }] });
const asToken = (_: string, secret: string) => secret;

describe.each([
  ["konsul with a token file", "konsul", asToken],
  ["consul with a token file", "consul", asToken],
  ["konsul with a saved login", "konsul", asLogin],
] as const)("%s", (_, name, contentOf) => {
  function start() {
    const server = serve();
    const save = (secret: string) => writeFileSync(file, contentOf(server.url, secret));
    save("first");
    const flags = { "http-addr": server.url, ...(contentOf === asToken && { "token-file": file }) };
    return { server, save, flags, send: CLIENTS[name](flags) };
  }

  test("keeps a token until it is invalid, and then logs one change for all requests", async () => {
    const { server, save, send } = start();
    save("second");
    expect([await send(), server.sent.splice(0)]).toEqual(["served", ["first"]]);
    Object.assign(server, { valid: ["second"], denied: ["first"] });
    expect([await send(), server.sent.splice(0), log]).toEqual([expect.stringContaining("denied"), ["first"], ""]);
    server.denied = [];
    expect(await Promise.all([send(), send("PUT"), send()])).toEqual(["served", "served", "served"]);
    expect(log).toBe(`Using the new token in ${file}, as the previous one is not valid\n`);
  });

  test("waits while the file is missing, empty or half-written, and is never anonymous", async () => {
    const { server, save, send } = start();
    server.valid = ["second", "none"];
    rmSync(file);
    const sending = send("PUT");
    await until("the missing file is logged", () => log.includes("there is no such file"));
    writeFileSync(file, "");
    await Bun.sleep(250);
    save("sec");
    await until("the part was sent", () => server.sent.includes("sec"));
    await Bun.sleep(250);
    save("second");
    expect([await sending, server.sent]).toEqual(["served", ["first", "sec", "second"]]);
  });

  test("fails with a token that has no successor, also if its file stays missing", async () => {
    const { server, send } = start();
    server.valid = ["none"];
    expect(await send()).toMatch(/unauthenticated|ACL not found/);
    rmSync(file);
    const sending = send();
    await until("the missing file is logged", () => log.includes("there is no such file"));
    const now = performance.now.bind(performance);
    const later = spyOn(performance, "now").mockImplementation(() => now() + 10_000);
    expect(await sending.finally(() => later.mockRestore())).toMatch(/unauthenticated|ACL not found/);
    expect(server.sent).toEqual(["first", "first"]);
  });

  if (name === "konsul")
    test("repeats no write with an unknown outcome under another token", async () => {
      const { server, save, flags } = start();
      const client = new Client(argsOf(flags));
      const other = client.in("east");
      server.before = () => {
        server.valid = ["second"];
        server.before = () => {};
        save("second");
        return Response.json({ error: "outcome_unknown", message: "Unknown" }, { status: 504, headers: AGENT });
      };
      // Another request replaces the token before the retry.
      const policy = spyOn(client, "retryPolicy").mockReturnValue(() => {
        void other.json("GET", "/kv/b");
        return true;
      });
      expect(await outcomeOf(client.change("PUT", "/kv/a", "1"))).toContain("outcome_unknown");
      policy.mockRestore();
      await until("the other request is repeated", () => server.sent.includes("second"));
      expect(server.sent.filter((token) => token === "second")).toHaveLength(1);
      expect([await outcomeOf(client.change("PUT", "/kv/a", "1")), client.tokenChangeCount]).toEqual(["served", 1]);
    });
});

test("neither a logout nor a login at another cluster makes a running command anonymous", async () => {
  const server = serve();
  writeFileSync(file, asLogin(server.url, "first"));
  const send = CLIENTS.konsul({ "http-addr": server.url });
  server.valid = ["none", "foreign"];
  writeFileSync(file, '{"logins":[]}');
  expect([await send(), log]).toEqual([expect.stringContaining("unauthenticated"), expect.stringContaining("Log in")]);
  writeFileSync(file, asLogin(server.url, "foreign", "two"));
  const sending = send();
  await until("the request is repeated", () => server.sent.length === 3);
  server.valid = ["second"];
  writeFileSync(file, asLogin(server.url, "second"));
  expect([await sending, server.sent]).toEqual(["served", ["first", "first", "first", "second"]]);
});

describe.each(Object.entries(CLIENTS))("%s", (_, clientOf) => {
  test("reads a pipe once", async () => {
    const server = serve();
    Bun.spawnSync(["mkfifo", file]);
    const writer = Bun.spawn(["sh", "-c", 'echo first > "$0"', file]);
    const send = clientOf({ "http-addr": server.url, "token-file": file });
    await writer.exited;
    server.valid = [];
    expect([await send(), server.sent]).toEqual([expect.stringMatching(/unauthenticated|ACL not found/), ["first"]]);
  });

  test("trusts a new CA once it is in the file, and keeps the old one while the file is unusable", async () => {
    const [old, next] = [await make("old", undefined), await make("next", undefined)];
    const [before, after] = [serve(await make("a", old, [...HOST])), await make("a", next, [...HOST])];
    writeFileSync(file, old.cert);
    const send = clientOf({ "http-addr": before.url, "ca-cert": file });
    await before.stop();
    let server = serve(after, before.port);
    expect(await send()).toContain("not trusted");
    for (const content of ["", next.cert.slice(0, 200)]) {
      writeFileSync(file, content);
      expect(await send()).toContain("not trusted");
    }
    expect([server.sent, log]).toEqual([[], expect.stringContaining("Its last content stays in use")]);
    writeFileSync(file, next.cert);
    expect([await send("PUT"), log]).toEqual(["served", expect.stringContaining("Using the new CA")]);
    await server.stop();
    server = serve(await make("a", old, [...HOST]), before.port);
    expect([await send(), server.sent]).toEqual([expect.stringContaining("not trusted"), []]);
  });

  test("presents a renewed client certificate, also if its key is written later", async () => {
    const ca = await make("CA", undefined);
    const expired = await make("c", ca, [...HOST], { beginsInDays: -2, days: -1 });
    const [own, renewed] = [await make("a", ca, [...HOST]), await make("c", ca, [...HOST])];
    const server = serve({ cert: own.cert, key: own.key, ca: ca.cert, requestCert: true, rejectUnauthorized: true });
    writeFileSync(file, expired.cert);
    writeFileSync(`${file}.key`, expired.key);
    const flags = {
      "http-addr": server.url,
      "ca-cert": `${file}.ca`,
      "client-cert": file,
      "client-key": `${file}.key`,
    };
    writeFileSync(`${file}.ca`, ca.cert);
    const send = clientOf(flags);
    expect(await send()).toContain("probably rejects");
    // A closed connection does not tell whether a write has arrived, so it is not repeated with the new files.
    const writer = clientOf(flags);
    writeFileSync(file, own.cert);
    writeFileSync(`${file}.key`, own.key);
    expect([await writer("PUT"), server.sent]).toEqual([expect.stringContaining("may or may not"), []]);
    expect(await writer("PUT")).toBe("served");
    writeFileSync(`${file}.key`, expired.key);
    writeFileSync(file, renewed.cert);
    expect(await send()).toContain("does not belong");
    // Only the runtime notices that this key is cut.
    writeFileSync(`${file}.key`, renewed.key.slice(0, -10));
    expect(await send()).not.toBe("served");
    writeFileSync(`${file}.key`, renewed.key);
    expect([await send("PUT"), log]).toEqual(["served", expect.stringContaining("Using the new client certificate")]);
  });
});
