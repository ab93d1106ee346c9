// The TypeScript client and the command line where they reach the agents only through something else.
import { afterEach, expect, spyOn, test } from "bun:test";
import { Client } from "../../src/cli/agent-api/client.ts";
import { ParsedArgs } from "../../src/cli/command.ts";
import { hasAgentBody } from "../../src/client/agent-body.ts";
import { Konsul } from "../../src/client/package.ts";
import { startAgent, startCluster, stopAgents } from "../api/agent.ts";
import { until } from "../until.ts";

afterEach(stopAgents);

const cliAt = (address: string, timeout = "60s") =>
  new Client(new ParsedArgs([], new Map(Object.entries({ "http-addr": [address], timeout: [timeout] }))));

test("every kind of write works at a follower whose leader the client cannot reach", async () => {
  const { followers } = await startCluster();
  const { url } = followers[0];
  const onlyFollower = async (to: string, init: RequestInit) =>
    to.startsWith(`${url}/`) ? fetch(to, init) : Response.json({ error: "followed" }, { status: 400 });
  await using konsul = new Konsul({ addresses: [url], timeout: "60s", fetch: onlyFollower });
  const { kv, services } = konsul;
  const { modifyIndex: to } = await kv.put("a/1", "1", { ttl: "1h" });
  await kv.update("a/1", () => "2");
  await kv.transaction([{ op: "set", key: "a/2", value: "" }]);
  expect(await kv.revertPrefix("a/", { to })).toMatchObject({ changed: 1, deleted: 1 });
  expect(await konsul.withLock("lock", {}, async () => kv.deletePrefix("a/"))).toBe(1);
  await (await services.register({ name: "web", address: "127.0.0.1", port: 80 })).close();
  expect(await services.instances("web")).toEqual([]);
  const written = await cliAt(url).transport.request({ method: "PUT", path: "/kv/cli", body: new Uint8Array(1) });
  expect([written.status, written.url]).toEqual([200, `${url}/kv/cli`]);
});

/** What gateways send in place of an agent's response. */
const PAGES = {
  "200 page": () => new Response("<h1>Maintenance</h1>"),
  "200 JSON": () => Response.json({ status: "maintenance" }),
  302: () => new Response(null, { status: 302, headers: { Location: "/maintenance" } }),
  400: () => new Response("Bad request", { status: 400 }),
  401: () => Response.json({ error: "unauthenticated" }, { status: 401, headers: { "X-Request-Id": "1" } }),
  403: () => new Response("Forbidden", { status: 403 }),
  404: () => Response.json({ error: "not_found", key: "k", name: "web" }, { status: 404 }),
  408: () => new Response("", { status: 408 }),
  429: () => new Response("", { status: 429 }),
  503: () => new Response("No backend", { status: 503 }),
};

test.each(Object.keys(PAGES))("a proxy's own %s ends no call, and is no result of one", async (name) => {
  const agent = await startAgent();
  let pagesLeft = new Map<string, number>();
  // Each kind of request meets the page twice, from the first request of a call to its last.
  const gateway = async (url: string, init: RequestInit) => {
    const { pathname, searchParams } = new URL(url);
    const kind = `${init.method} ${pathname} ${[...searchParams.keys()].join()}`;
    const left = pagesLeft.get(kind) ?? 2;
    pagesLeft.set(kind, left - 1);
    return left > 0 ? PAGES[name]() : fetch(url, init);
  };
  const errors: Error[] = [];
  await using konsul = new Konsul({
    addresses: [agent.url],
    timeout: "60s",
    fetch: gateway,
    onError: (one) => errors.push(one),
  });
  const { kv, services } = konsul;
  pagesLeft = new Map([["PUT /kv key", 0]]);
  await kv.put("k", "first");
  pagesLeft.clear();
  const changes = kv.changes({ key: "k", after: "1" });
  await services.register({ name: "web", id: "w", port: 80, ttl: "1h" });
  const results = await Promise.all([
    kv.get("k").then((entry) => entry?.value),
    Array.fromAsync(kv.keys({ prefix: "k" })),
    kv
      .watch({ key: "k" })
      .next()
      .then(({ value }) => value?.value),
    kv
      .watch({ prefix: "k" })
      .next()
      .then(({ value }) => value?.size),
    changes.next().then(({ value }) => value?.type),
    services.discover("web").then((found) => found.pick()?.id),
    konsul.withLock("lock", { ttl: "1h" }, () => "held"),
    konsul.lead("leader", { ttl: "1h" }, () => {}),
  ]);
  expect(results).toEqual(["first", ["k"], "first", 1, "put", "w", "held", undefined]);
  expect(await kv.delete("k")).toBe(true);
  expect(new Set(errors.map((error) => error["code"]))).toEqual(new Set(["invalid_response"]));
});

test.each(Object.keys(PAGES))("an address with a proxy's %s is left for an agent", async (name) => {
  const agent = await startAgent();
  using proxy = Bun.serve({ hostname: "127.0.0.1", port: 0, fetch: PAGES[name] });
  const addresses = [proxy.url.origin, agent.url];
  await using konsul = new Konsul({ addresses, timeout: "60s" });
  await konsul.kv.put("k", "1");
  expect(await cliAt(addresses.join(",")).json("GET", "/kv/k")).toMatchObject({ value: "1" });
  expect(await cliAt(addresses[0]).json("GET", "/kv/k").catch(String)).toContain("a Konsul agent");
});

async function withoutHeaders(response: Response): Promise<Response> {
  const kept = [...response.headers].filter(([name]) => !name.startsWith("x-konsul-"));
  return new Response(await response.bytes(), { status: response.status, headers: kept });
}

test.each(Object.keys(PAGES))(
  "behind a proxy that removes the agent's headers, its own %s is still told apart",
  async (name) => {
    const agent = await startAgent();
    let pagesLeft = 0;
    const gateway = async (url: string, init: RequestInit) =>
      (pagesLeft -= 1) >= 0 ? PAGES[name]() : withoutHeaders(await fetch(url, init));
    await using konsul = new Konsul({ addresses: [agent.url], timeout: "60s", fetch: gateway, onError: () => {} });
    const { kv } = konsul;
    await kv.put("k", "1");
    const states = kv.watch({ key: "k" });
    pagesLeft = 2;
    expect((await states.next()).value?.value).toBe("1");
    pagesLeft = 2;
    expect(await Array.fromAsync(kv.keys({ prefix: "" }))).toEqual(["k"]);
    expect(await konsul.withLock("lock", {}, async () => kv.get("missing"))).toBeUndefined();
  },
);

test("the command line works behind a proxy that removes the agent's headers", async () => {
  const agent = await startAgent();
  const forward = async (request: Request) =>
    withoutHeaders(await fetch(request.url.replace(/^http:\/\/[^/]+/, agent.url), request));
  using proxy = Bun.serve({ hostname: "127.0.0.1", port: 0, fetch: forward });
  const cli = cliAt(proxy.url.origin);
  await cli.change("PUT", "/kv/k", new Uint8Array([49]));
  expect(await cli.json("GET", "/kv/k")).toMatchObject({ value: "1" });
  expect(await cli.json("GET", "/cluster/status")).toMatchObject({ voters: 1 });
  expect((await cli.request("GET", "/kv/missing")).status).toBe(404);
});

test("a mock needs only the API's bodies", async () => {
  const fetch = async (url: string, { method }: RequestInit) => {
    const { pathname } = new URL(url);
    if (pathname === "/health/live") return Response.json({ status: "live" });
    if (pathname === "/kv/") return Response.json({ entries: [{ key: "k", value: "1" }] });
    const [error, status] = method === "GET" ? ["not_found", 404] : ["cas_conflict", 409];
    return Response.json({ error, message: "No", key: "k" }, { status });
  };
  await using konsul = new Konsul({ addresses: ["a.invalid"], fetch });
  expect((await konsul.kv.watch({ prefix: "" }).next()).value?.size).toBe(1);
  expect(await konsul.kv.get("k")).toBeUndefined();
  expect(await konsul.kv.put("k", "2", { cas: 1 }).catch(({ code }) => code)).toBe("cas_conflict");
});

test("every successful response of the native API is recognised by its body", async () => {
  const { paths, components } = (await (await startAgent()).call("GET /swagger/json")).body;
  const formsOf = (schema: any) =>
    schema.$ref === undefined
      ? ((schema.oneOf ?? schema.anyOf)?.flatMap(formsOf) ?? [schema.required ?? []])
      : formsOf(components.schemas[schema.$ref.split("/").pop()]);
  const missed = Object.entries<any>(paths).flatMap(([path, operations]) =>
    Object.values<any>(operations)
      .flatMap(({ responses }) => responses[200]?.content?.["application/json"]?.schema ?? [])
      .flatMap(formsOf)
      .map((fields) => Object.fromEntries(fields.map((field) => [field, path.split("/").pop()])))
      .flatMap((body) => (hasAgentBody(true, path, Buffer.from(JSON.stringify(body))) ? [] : [path])),
  );
  // These have only a message. Their other headers show the agent.
  expect(missed).toEqual(["/cluster/transfer", "/snapshot/saved"]);
});

test("a write whose response a proxy replaced by a page has an unknown outcome, and one that is too large fails at once", async () => {
  const agent = await startAgent();
  let [page, count]: [(() => Response) | undefined, number] = [undefined, 0];
  const gateway = async (url: string, init: RequestInit) => ((count += 1), page?.() ?? fetch(url, init));
  await using konsul = new Konsul({ addresses: [agent.url], timeout: "1s", fetch: gateway });
  await until("the agent is reached", async () => konsul.kv.put("k", "1").catch(() => undefined));
  page = PAGES["200 page"];
  expect(await konsul.kv.put("k", "2").catch(({ code }) => code)).toBe("outcome_unknown");
  [page, count] = [() => new Response("", { status: 413 }), 0];
  expect([await konsul.kv.put("k", "3").catch(({ status }) => status), count]).toEqual([413, 1]);
});

test("a certificate that is no longer trusted is warned of, also after the restart that brought it", async () => {
  const agent = await startAgent();
  using warn = spyOn(console, "warn").mockImplementation(() => {});
  const works = [
    async (konsul: Konsul) => konsul.kv.watch({ key: "k" }).next(),
    async (konsul: Konsul) => konsul.kv.changes({ key: "k" }).next(),
    async (konsul: Konsul) => konsul.lead("k", {}, () => {}),
  ];
  for (const work of [...works, undefined]) {
    let codes: string[] = [];
    const send = async (url: string, init: RequestInit) => {
      const code = codes.length > 1 ? codes.shift() : codes[0];
      if (code === undefined) return fetch(url, init);
      throw new TypeError("fetch failed", { cause: Object.assign(new Error(), { code }) });
    };
    await using konsul = new Konsul({ addresses: [agent.url], timeout: "60s", fetch: send });
    await (work === undefined
      ? konsul.services.register({ name: "web", port: 80, ttl: "1s" })
      : konsul.kv.put("k", ""));
    warn.mockClear();
    codes = ["ECONNREFUSED", "ECONNREFUSED", "UNABLE_TO_VERIFY_LEAF_SIGNATURE"];
    void work?.(konsul);
    await until("it is warned of", () => warn.mock.calls.length > 0);
    expect(warn.mock.calls).toEqual([[expect.stringContaining("TLS certificate is not trusted")]]);
    codes = [];
  }
});
