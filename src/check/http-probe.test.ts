import { createSecureServer } from "node:http2";
import { createServer } from "node:https";
import { beforeAll, expect, test } from "bun:test";
import { checkDefinition } from "../fsm/index.ts";
import { AllowedNetworks } from "./allowed-networks.ts";
import { createProbe } from "./probe.ts";

const probe = createProbe({ networks: new AllowedNetworks([{ address: "127.0.0.0", bits: 8 }]), runsScripts: false });

let credentials: { readonly key: string; readonly cert: string };
beforeAll(async () => {
  await import("reflect-metadata");
  const x509 = await import("@peculiar/x509");
  const algorithm = { name: "ECDSA", namedCurve: "P-256", hash: "SHA-256" };
  const keys = await crypto.subtle.generateKey(algorithm, true, ["sign", "verify"]);
  const made = await x509.X509CertificateGenerator.createSelfSigned({
    name: "CN=localhost",
    notAfter: new Date(Date.now() + 600_000),
    signingAlgorithm: algorithm,
    keys,
  });
  const key = x509.PemConverter.encode(await crypto.subtle.exportKey("pkcs8", keys.privateKey), "PRIVATE KEY");
  credentials = { key, cert: made.toString("pem") };
});

async function ask(target: string, more = {}) {
  const terms = { kind: "http", target, timeoutMs: 2000, outputBytesMax: 300, skipsTlsVerify: true } as const;
  return probe(checkDefinition({ ...terms, ...more }));
}

async function portOf(server: ReturnType<typeof createServer> | ReturnType<typeof createSecureServer>) {
  await new Promise<void>((resolve) => void server.listen(0, "127.0.0.1", () => resolve()));
  return Number(Object(server.address()).port);
}

test("an HTTPS server gets one request, in the HTTP version that it selects", async () => {
  const asked: unknown[] = [];
  const two = createSecureServer(credentials);
  two.on("stream", (stream, headers) => {
    asked.push([headers[":method"], headers[":authority"], headers[":path"], headers["x-a"]]);
    stream.respond({ ":status": headers[":path"] === "/fine?x=1" ? 200 : 503 });
    stream.end("over two");
  });
  const one = createServer(credentials, (request, response) => {
    asked.push([request.method, request.headers.host, request.url]);
    response.end(`over ${request.httpVersion}`);
  });
  const twoPort = await portOf(two);
  const onePort = await portOf(one);
  expect(await ask(`https://localhost:${twoPort}/fine?x=1`)).toEqual({
    status: "passing",
    output: "HTTP 200 OK: over two",
  });
  // HTTP/2 forbids hop-by-hop headers.
  const headers = Object.entries({ Host: ["shop"], "X-A": ["b"], Connection: ["close"] });
  expect(await ask(`https://127.0.0.1:${twoPort}/sick`, { headers })).toEqual({
    status: "critical",
    output: "HTTP 503 Service Unavailable: over two",
  });
  expect(await ask(`https://localhost:${onePort}/`)).toMatchObject({ output: "HTTP 200 OK: over 1.1" });
  expect(asked).toEqual([
    ["GET", `localhost:${twoPort}`, "/fine?x=1", undefined],
    ["GET", "shop", "/sick", "b"],
    ["GET", `localhost:${onePort}`, "/"],
  ]);
  const { output } = await ask(`localhost:${onePort}`, { kind: "h2ping", usesTls: true });
  expect(output).toEndWith("no HTTP/2");
  two.close();
  one.close();
});

test("after a redirect, a check repeats its request as browsers do", async () => {
  const asked: unknown[] = [];
  const shop = Bun.serve({
    hostname: "127.0.0.1",
    port: 0,
    fetch: async (request) => {
      const { pathname } = new URL(request.url);
      const { headers, method } = request;
      asked.push([method, pathname, headers.get("host"), headers.get("authorization"), await request.text()]);
      const [, code, to] = /^\/(\d+)(\/.*)?$/.exec(pathname) ?? [];
      const location = to === "/away" ? `http://localhost:${shop.port}/there` : "/here";
      return new Response("", code === undefined ? {} : { status: Number(code), headers: { location } });
    },
  });
  const headers = Object.entries({ Host: ["shop"], Authorization: ["secret"] });
  const post = { method: "POST", body: "x", headers, followsRedirects: true };
  for (const path of ["302", "307", "307/away"])
    expect(await ask(`${shop.url.origin}/${path}`, post)).toMatchObject({ status: "passing" });
  // A location in another answer leads nowhere.
  expect(await ask(`${shop.url.origin}/304`, post)).toMatchObject({ status: "critical" });
  const there = `localhost:${shop.port}`;
  await shop.stop(true);
  expect(asked).toEqual([
    ["POST", "/302", "shop", "secret", "x"],
    ["GET", "/here", "shop", "secret", ""],
    ["POST", "/307", "shop", "secret", "x"],
    ["POST", "/here", "shop", "secret", "x"],
    ["POST", "/307/away", "shop", "secret", "x"],
    ["POST", "/there", there, null, "x"],
    ["POST", "/304", "shop", "secret", "x"],
  ]);
});

test("a received status counts, even if the body times out", async () => {
  const two = createSecureServer(credentials);
  two.on("stream", (stream) => stream.respond({ ":status": 200 }));
  const one = createServer(credentials, (_, response) => void response.writeHead(200).write("x"));
  for (const server of [two, one]) {
    const { status } = await ask(`https://localhost:${await portOf(server)}/`, { timeoutMs: 500 });
    expect(status).toBe("passing");
    server.close();
  }
});
