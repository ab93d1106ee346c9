import { createServer } from "node:http2";
import { afterAll, describe, expect, test } from "bun:test";
import { checkDefinition, type CheckDefinition } from "../fsm/index.ts";
import { AllowedNetworks } from "./allowed-networks.ts";
import { createProbe } from "./probe.ts";

const probe = createProbe({ networks: new AllowedNetworks([{ address: "127.0.0.0", bits: 8 }]), runsScripts: true });

let redirectedTo = 0;
const freed = Promise.withResolvers<undefined>();
const server = Bun.serve({
  hostname: "127.0.0.1",
  port: 0,
  idleTimeout: 60,
  fetch: async (request) => {
    const { pathname } = new URL(request.url);
    if (pathname === "/fine") return new Response(`fine,\u001B[31m ${request.headers.get("host") ?? ""}\n`);
    if (pathname === "/busy") return new Response("later", { status: 429 });
    if (pathname === "/broken") return new Response("x".repeat(100_000), { status: 500 });
    if (pathname === "/away") return new Response(null, { status: 302, headers: { location: "/secret" } });
    if (pathname === "/secret") redirectedTo += 1;
    if (pathname === "/slow") await Bun.sleep(2000);
    if (pathname === "/held") await freed.promise;
    return new Response("", { status: 404 });
  },
});
afterAll(async () => server.stop(true));

function check(kind: "http" | "tcp", target: string, timeoutMs = 50_000): CheckDefinition {
  return checkDefinition({ kind, target, intervalMs: 1000, timeoutMs, outputBytesMax: 300 });
}

const url = `http://127.0.0.1:${server.port}`;

describe("a check that runs once", () => {
  test("over HTTP passes with 2xx, warns with 429, and is critical with the rest", async () => {
    expect(await probe(check("http", `${url}/fine`))).toEqual({
      status: "passing",
      output: `HTTP 200 OK: fine, [31m 127.0.0.1:${server.port}`,
    });
    expect(await probe(check("http", `${url}/busy`))).toMatchObject({ status: "warning" });
    expect(await probe(check("http", `${url}/nothing`))).toMatchObject({ status: "critical" });
  });

  test("truncates the response, and follows no redirect", async () => {
    const { status, output } = await probe(check("http", `${url}/broken`));
    expect(status).toBe("critical");
    expect(output.length).toBeLessThan(400);
    expect(await probe(check("http", `${url}/away`))).toMatchObject({ status: "critical" });
    expect(redirectedTo).toBe(0);
  });

  test("ignores the proxy in the environment", async () => {
    const proxy = Bun.serve({ hostname: "127.0.0.1", port: 0, fetch: () => new Response("by proxy") });
    const before = process.env["no_proxy"];
    delete process.env["no_proxy"];
    process.env["http_proxy"] = proxy.url.href;
    const { output } = await probe(check("http", `${url}/fine`));
    const after = process.env["no_proxy"];
    delete process.env["http_proxy"];
    if (before !== undefined) process.env["no_proxy"] = before;
    await proxy.stop(true);
    expect([output.startsWith("HTTP 200 OK: fine"), after]).toEqual([true, undefined]);
  });

  test("is critical when it times out", async () => {
    expect(await probe(check("http", `${url}/slow`, 100))).toEqual({
      status: "critical",
      output: "no answer within 100 ms",
    });
  });

  test("completes while hundreds of other targets hang", async () => {
    const hanging = Array.from({ length: 300 }, async () => probe(check("http", `${url}/held`)));
    expect(await probe(check("http", `${url}/fine`))).toMatchObject({ status: "passing" });
    freed.resolve(undefined);
    expect((await Promise.all(hanging)).map(({ output }) => output.slice(0, 8))).toEqual(hanging.map(() => "HTTP 404"));
  });

  test("over TCP passes when the port is open", async () => {
    const listener = Bun.listen({ hostname: "127.0.0.1", port: 0, socket: { data: () => undefined } });
    const target = `localhost:${listener.port}`;
    expect(await probe(check("tcp", target))).toMatchObject({ status: "passing" });
    listener.stop(true);
    expect(await probe(check("tcp", target))).toMatchObject({ status: "critical" });
  });

  test("connects only to allowed networks, whatever a name resolves to", async () => {
    const narrow = createProbe({
      networks: new AllowedNetworks([{ address: "10.0.0.0", bits: 8 }]),
      runsScripts: false,
    });
    for (const one of [
      check("http", `http://localhost:${server.port}/fine`),
      check("tcp", `localhost:${server.port}`),
    ]) {
      const { status, output } = await narrow(one);
      expect(status).toBe("not-run");
      expect(output).toContain("in no network of checks.allow");
    }
  });

  test("is reported as not run if this server lacks a resource", async () => {
    const resolve = async () => Promise.reject(Object.assign(new Error("connect"), { code: "EADDRNOTAVAIL" }));
    const networks = new AllowedNetworks([{ address: "127.0.0.0", bits: 8 }]);
    expect(await createProbe({ networks, runsScripts: false, resolve })(check("tcp", "shop.test:1"))).toEqual({
      status: "not-run",
      output: "this server has no free port for another connection",
    });
  });

  test("with TLS is not run while the agent waits for its certificate", async () => {
    const networks = new AllowedNetworks([{ address: "127.0.0.0", bits: 8 }]);
    const agentTls = () => ({ ca: "", cert: "", key: "", isAwaited: true });
    const waiting = createProbe({ networks, runsScripts: false, agentTls });
    expect(await waiting(check("http", `https://127.0.0.1:${server.port}/fine`))).toMatchObject({ status: "not-run" });
    expect(await waiting(check("http", `${url}/fine`))).toMatchObject({ status: "passing" });
  });

  test("tries all allowed addresses of a name, and none of the others", async () => {
    const touched: string[] = [];
    const listen = (hostname: string, port = 0) =>
      Bun.listen({ hostname, port, socket: { open: () => void touched.push(hostname), data: () => undefined } });
    const serving = listen("127.0.2.2");
    const forbidden = listen("127.0.9.9", serving.port);
    const networks = new AllowedNetworks([{ address: "127.0.2.0", bits: 24 }]);
    const resolve = async () => Promise.resolve(["127.0.9.9", "127.0.2.1", "127.0.2.2"]);
    const named = createProbe({ networks, runsScripts: false, resolve });
    expect(await named(check("tcp", `two.test:${serving.port}`))).toMatchObject({ status: "passing" });
    expect(await named(check("http", `http://two.test:${serving.port}/`, 300))).toMatchObject({ status: "critical" });
    expect(await named(check("tcp", `127.0.9.9:${serving.port}`))).toMatchObject({ status: "not-run" });
    serving.stop(true);
    forbidden.stop(true);
    expect([...new Set(touched)]).toEqual(["127.0.2.2"]);
  });

  test("follows redirects only if configured, and only into allowed networks", async () => {
    let reached = 0;
    const elsewhere = Bun.serve({ hostname: "127.0.9.9", port: 0, fetch: () => new Response(String((reached += 1))) });
    const from = Bun.serve({
      hostname: "127.0.2.1",
      port: 0,
      fetch: ({ url: asked }) =>
        asked.endsWith("/out")
          ? Response.redirect(elsewhere.url.href)
          : asked.endsWith("/in")
            ? Response.redirect("/fine")
            : new Response("here"),
    });
    const narrow = createProbe({
      networks: new AllowedNetworks([{ address: "127.0.2.0", bits: 24 }]),
      runsScripts: false,
    });
    const following = (path: string) => ({
      ...check("http", new URL(path, from.url).href),
      followsRedirects: true,
      method: "GET",
    });
    expect(await narrow(following("/in"))).toMatchObject({
      status: "passing",
      output: expect.stringContaining("200 OK Output: here"),
    });
    expect(await narrow(following("/out"))).toMatchObject({ status: "not-run" });
    await from.stop(true);
    await elsewhere.stop(true);
    expect(reached).toBe(0);
  });

  test("sends method, headers and body, and keeps the response up to the limit", async () => {
    const echo = Bun.serve({
      hostname: "127.0.0.1",
      port: 0,
      fetch: async (request) =>
        new Response(`${request.method} ${request.headers.get("x-a")} ${await request.text()} ${"z".repeat(9000)}`),
    });
    const more = { method: "PUT", headers: [["X-A", ["1", "2"]]] as const, body: "hello", outputBytesMax: 4096 };
    const { output } = await probe({ ...check("http", echo.url.href), ...more });
    await echo.stop(true);
    expect(output).toContain("PUT 1, 2 hello zzz");
    expect(output.length).toBe(4096);
  });

  test("describes a failure in terms of the service, not of the runtime", async () => {
    const other = Bun.listen({
      hostname: "127.0.0.1",
      port: 0,
      socket: { data: (socket) => void socket.end("SSH-2.0-OpenSSH_9.2\r\n") },
    });
    const there = `127.0.0.1:${other.port}/`;
    expect(await probe(check("http", `http://${there}`))).toEqual({
      status: "critical",
      output: `http://${there}: its answer is no HTTP`,
    });
    for (const withTls of [check("http", `https://${there}`), { ...check("tcp", there.slice(0, -1)), usesTls: true }])
      expect((await probe(withTls)).output).toContain("the TLS handshake failed");
    other.stop(true);
    const missing = checkDefinition({ kind: "script", args: ["/nowhere", "-v"], timeoutMs: 1000 });
    expect((await probe(missing)).output).toBe("/nowhere -v: there is no such command");
  });

  test("passes if the response is not strictly HTTP, as from a small script", async () => {
    for (const answer of [
      "HTTP/1.0 200\nServer: sh\n\nok",
      `HTTP/1.1 200 OK\r\nX-Big: ${"x".repeat(20_000)}\r\n\r\n`,
    ]) {
      let asked = "";
      const data = (socket: Bun.Socket, bytes: Uint8Array): void => {
        asked += new TextDecoder().decode(bytes);
        socket.end(answer);
      };
      const script = Bun.listen({ hostname: "127.0.0.1", port: 0, socket: { data } });
      const definition = { ...check("http", `http://127.0.0.1:${script.port}/`), body: "ping" };
      expect(await probe(definition)).toMatchObject({ status: "passing" });
      expect(asked).toContain("content-length: 4\r\n");
      script.stop(true);
    }
  });

  test("passes by the status of a response whose body never arrives", async () => {
    const silent = Bun.listen({
      hostname: "127.0.0.1",
      port: 0,
      socket: { data: (socket) => void socket.write("HTTP/1.1 200 OK\r\ncontent-length: 10\r\n\r\n") },
    });
    expect(await probe(check("http", `http://127.0.0.1:${silent.port}/`, 3000))).toMatchObject({ status: "passing" });
    silent.stop(true);
  });

  test("over UDP passes only with a response", async () => {
    const echo = await Bun.udpSocket({
      hostname: "127.0.0.1",
      socket: { data: (socket, bytes, port, address) => void socket.send(bytes, port, address) },
    });
    const quiet = await Bun.udpSocket({ hostname: "127.0.0.1" });
    const udp = (port: number, timeoutMs = 50_000) =>
      checkDefinition({ kind: "udp", target: `127.0.0.1:${port}`, timeoutMs });
    expect(await probe(udp(echo.port))).toMatchObject({ status: "passing" });
    echo.close();
    expect(await probe(udp(quiet.port, 300))).toEqual({ status: "critical", output: "no answer within 300 ms" });
    quiet.close();
    expect(await probe(udp(quiet.port))).toMatchObject({
      status: "critical",
      output: expect.stringContaining("connection refused"),
    });
  });

  test("over gRPC passes if the named service is SERVING; an HTTP/2 ping passes with its response", async () => {
    const grpc = createServer();
    const authorities = new Set<unknown>();
    grpc.on("stream", (stream, headers) => {
      authorities.add(headers[":authority"]);
      const parts: Buffer[] = [];
      stream.on("data", (part: Buffer) => parts.push(part));
      stream.on("end", () => {
        const name = Buffer.concat(parts).subarray(7).toString();
        if (name === "none") {
          stream.respond({ ":status": 404 }, { endStream: true });
          return;
        }
        // The length of a long name takes two bytes.
        const isKnown = name === "shop" || name.endsWith("x".repeat(300));
        stream.respond({ ":status": 200, "content-type": "application/grpc" }, { waitForTrailers: true });
        stream.on("wantTrailers", () => stream.sendTrailers({ "grpc-status": "0" }));
        stream.end(Buffer.from([0, 0, 0, 0, 2, 8, isKnown ? 1 : 2]));
      });
    });
    const port = await new Promise<number>((resolve) => {
      grpc.listen(0, "127.0.0.1", () => resolve(Object(grpc.address()).port));
    });
    const ask = async (kind: "grpc" | "h2ping", target: string) =>
      probe(checkDefinition({ kind, target, timeoutMs: 50_000 }));
    expect(await ask("grpc", `127.0.0.1:${port}/shop`)).toEqual({
      status: "passing",
      output: `gRPC check 127.0.0.1:${port}/shop: SERVING`,
    });
    expect(await ask("grpc", `localhost:${port}/shop`)).toMatchObject({ status: "passing" });
    // A proxy chooses the service by the name that its clients use.
    expect(authorities).toEqual(new Set([`127.0.0.1:${port}`, `localhost:${port}`]));
    expect(await ask("grpc", `127.0.0.1:${port}/other`)).toMatchObject({
      status: "critical",
      output: expect.stringContaining("NOT_SERVING"),
    });
    expect(await ask("grpc", `127.0.0.1:${port}/${"x".repeat(300)}`)).toMatchObject({ status: "passing" });
    expect((await ask("grpc", `127.0.0.1:${port}/none`)).output).toEndWith("no gRPC: HTTP status 404");
    expect(await ask("h2ping", `127.0.0.1:${port}`)).toMatchObject({ status: "passing" });
    grpc.close();
    expect(await ask("h2ping", "127.0.0.1:1")).toMatchObject({ status: "critical" });
  });

  test("runs a command with its exit code as status, kills it at the timeout, and runs none if scripts are disabled", async () => {
    const script = (line: string, timeoutMs = 50_000) =>
      checkDefinition({ kind: "script", args: ["sh", "-c", line], timeoutMs });
    expect(await probe(script("echo fine"))).toEqual({ status: "passing", output: "fine" });
    expect(await probe(script("echo hm >&2; exit 1"))).toEqual({ status: "warning", output: "hm" });
    expect(await probe(script("exit 2"))).toMatchObject({ status: "critical" });
    expect(await probe(script("sleep 20 & wait", 200))).toEqual({
      status: "critical",
      output: "no answer within 200 ms",
    });
    const careful = createProbe({ networks: new AllowedNetworks([]), runsScripts: false });
    expect(await careful(script("echo fine"))).toMatchObject({ status: "not-run" });
  });
});
