import { expect, spyOn, test } from "bun:test";
import { seedsOf } from "../../test/fuzz.ts";
import { until } from "../../test/until.ts";
import { createPrng } from "../base/index.ts";
import { keyPages } from "./key-pages.ts";
import { Konsul, KonsulError, OutcomeUnknownError } from "./package.ts";
import { Transport } from "./transport.ts";

const HEADERS = { "X-Konsul-Index": "7" };
const json = (body: object, status = 200) => Response.json(body, { status, headers: HEADERS });
const failure = (error: string, status: number) => json({ error, message: error, request_id: "r-1" }, status);
const systemError = (code: string) => new TypeError("fetch failed", { cause: Object.assign(new Error(), { code }) });
const hang = async (signal: AbortSignal) =>
  new Promise<never>((_, reject) => signal.addEventListener("abort", () => reject(signal.reason)));

/** A client whose requests, but for probes, go to `respond`. */
function clientOf(respond: (url: URL, init: any) => Response | Promise<Response>, options = {}) {
  const fetch = async (url: string, init: RequestInit) =>
    url.endsWith("/health/live") ? json({ status: "live" }) : respond(new URL(url), init);
  return new Konsul({ addresses: ["a.invalid", "b.invalid"], token: "secret", fetch, ...options });
}

/** What an attempt can meet, and whether the write is applied by then. */
const FATES: readonly (readonly [
  isApplied: boolean,
  respond: (signal: AbortSignal) => Response | Promise<Response>,
])[] = [
  [true, () => json({ modify_index: 7 })],
  [true, () => failure("outcome_unknown", 504)],
  [true, () => new Response("Bad gateway", { status: 502 })],
  [true, () => new Response("upstream reset", { status: 503 })],
  [true, async () => Promise.reject(systemError("ECONNRESET"))],
  [true, async () => Promise.reject(new TypeError("an error that nobody knows"))],
  [true, () => new Response('{"modify_', { headers: { ...HEADERS, "Content-Type": "application/json" } })],
  [true, hang],
  [false, hang],
  [false, () => failure("no_leader", 503)],
  [false, () => failure("state_full", 503)],
  [false, () => failure("rate_limited", 429)],
  [false, () => failure("permission_denied", 403)],
  [false, async () => Promise.reject(systemError("ECONNREFUSED"))],
];

test("whatever its attempts meet, a write is applied at most once, and a plain error means that it was not", async () => {
  const outcomes = await Promise.all(
    [0, ...seedsOf(299)].map(async (seed) => {
      const random = createPrng(seed);
      const applied = new Set<unknown>();
      const konsul = clientOf(
        async (_url, { headers, signal }) => {
          const [isApplied, respond] = random.pick(FATES);
          if (isApplied) applied.add(headers.get("idempotency-key") ?? Symbol());
          return respond(signal);
        },
        { timeout: "200ms" },
      );
      const options = seed % 3 === 0 ? { signal: AbortSignal.timeout(60) } : {};
      const call = seed % 2 ? konsul.kv.put("k", "v", options) : konsul.kv.revertPrefix("p", { to: 1, ...options });
      const outcome = await call.then(
        () => "done",
        (error) => (error instanceof OutcomeUnknownError ? "unknown" : "failed"),
      );
      expect({ done: [1], unknown: [0, 1], failed: [0] }[outcome], `seed ${seed}`).toContain(applied.size);
      return outcome;
    }),
  );
  expect(new Set(outcomes)).toEqual(new Set(["done", "unknown", "failed"]));
});

test("a request leaves an agent that hangs, and stays with the new agent", async () => {
  const seen: string[] = [];
  const konsul = clientOf(
    async ({ hostname }, { headers, signal }) => {
      seen.push(`${hostname} ${headers.get("x-konsul-token")}`);
      if (hostname === "a.invalid") return hang(signal);
      return json({ modify_index: 7 });
    },
    { timeout: "100ms" },
  );
  expect([await konsul.kv.put("k", "1"), await konsul.kv.put("k", "2")]).toEqual([
    { modifyIndex: 7 },
    { modifyIndex: 7 },
  ]);
  expect(seen).toEqual(["a", "b", "b"].map((host) => `${host}.invalid secret`));
});

test("a request for a client agent's instance tries each address once, and the client stays with that agent", async () => {
  const seen: string[] = [];
  let owner = "b.invalid";
  const konsul = clientOf(({ hostname }) => {
    seen.push(hostname);
    const conflict = { error: "conflict", message: "conflict", request_id: "r-1", reason: "client_agent" };
    return hostname === owner ? json({ address: "192.0.2.7" }) : json(conflict, 409);
  });
  const web = { name: "web", id: "web-1", address: "192.0.2.7", port: 80 };
  await (await konsul.services.register(web)).close();
  expect(seen.splice(0)).toEqual(["a.invalid", "b.invalid", "b.invalid"]);
  owner = "c.invalid";
  expect(await konsul.services.register(web).catch(({ code }) => code)).toBe("conflict");
  expect(seen).toEqual(["b.invalid", "a.invalid"]);
});

test("an error carries the server's code and request ID, and an unknown outcome the ID that was sent", async () => {
  const denied = await clientOf(() => failure("permission_denied", 403))
    .kv.get("k")
    .catch((error) => error);
  expect(denied).toBeInstanceOf(KonsulError);
  expect(denied).toMatchObject({ code: "permission_denied", status: 403, requestId: "r-1" });
  const stop = new AbortController();
  let requestId = "";
  const konsul = clientOf(async (_, { headers, signal }) => {
    requestId = headers.get("x-request-id");
    queueMicrotask(() => stop.abort());
    return hang(signal);
  });
  const unknown = await konsul.kv.put("k", "v", { signal: stop.signal }).catch((error) => error);
  expect(unknown).toMatchObject({ name: "OutcomeUnknownError", code: "outcome_unknown", requestId });
  expect(await konsul.kv.put("k", "v", { signal: stop.signal }).catch((error) => error)).toBe(stop.signal.reason);
});

test("another server's response is never taken for a result, or for a missing key", async () => {
  const foreign = [() => new Response("<h1>Hi</h1>"), () => Response.json({}), () => new Response("", { status: 404 })];
  for (const respond of foreign) {
    const konsul = new Konsul({ addresses: ["a.invalid"], fetch: async () => respond() });
    const calls = [
      async () => konsul.kv.get("k"),
      async () => konsul.kv.put("k", "v"),
      async () => konsul.kv.delete("k"),
      async () => konsul.kv.list({ prefix: "" }).next(),
      async () => konsul.kv.watch({ key: "k" }).next(),
      async () => konsul.services.discover("web"),
      async () => konsul.withLock("k", {}, () => 1),
    ];
    for (const call of calls) expect(await call().catch((error) => error.code)).toBe("invalid_response");
  }
});

test("the point in time of a list is kept while its reader takes no further page", async () => {
  const queries: string[] = [];
  const fetch = async (url: string) => {
    queries.push(new URL(url).search);
    return json({ entries: [], at: 7, ...(url.includes("after=") ? {} : { next: "b" }) });
  };
  const options = { addresses: ["http://a.invalid"], token: undefined, timeoutMs: 1000, attemptMs: 1000, fetch };
  for await (const { next } of keyPages(new Transport(options), { parameters: { prefix: "p" }, keepMs: 1 }))
    if (next !== undefined) await until("the list was read again", () => queries.length > 2);
  expect([...new Set(queries)]).toEqual([
    "?prefix=p&limit=1000&at=0",
    "?prefix=p&limit=1&at=7",
    "?prefix=p&limit=1000&after=b&at=7",
  ]);
});

test("a write asks for a short idempotency result until a response is lost, and is not retried beyond it", async () => {
  const ttls: (string | null)[] = [];
  const responses = [failure("no_leader", 503), failure("outcome_unknown", 504), json({ modify_index: 7 })];
  await clientOf((_, { headers }) => (ttls.push(headers.get("idempotency-ttl")), responses[ttls.length - 1]), {
    timeout: "5m",
  }).kv.put("k", "v");
  expect(ttls).toEqual(["360", "360", null]);

  // The machine is suspended during the first attempt.
  const now = spyOn(Date, "now").mockReturnValue(0);
  const suspended = clientOf(() =>
    Date.now() > 0 ? json({ modify_index: 7 }) : (now.mockReturnValue(600_000), failure("outcome_unknown", 504)),
  );
  const outcome = await suspended.kv.put("k", "v").catch((error) => error);
  now.mockRestore();
  expect(outcome).toBeInstanceOf(OutcomeUnknownError);
});

test("a write from a web page has only headers that the CORS policy of 0.7.0 allows", async () => {
  const names: string[] = [];
  Object.assign(globalThis, { origin: "https://shop.example" });
  await clientOf((_, { headers }) => (names.push(...headers.keys()), json({ modify_index: 7 })))
    .kv.put("k", "v")
    .finally(() => Reflect.deleteProperty(globalThis, "origin"));
  expect(names.toSorted()).toEqual([
    "content-type",
    "idempotency-key",
    "x-konsul-forward",
    "x-konsul-token",
    "x-request-id",
  ]);
});

test("a lock is acquired through rate limits", async () => {
  const responses = [failure("rate_limited", 429)];
  const konsul = clientOf(async ({ pathname }, { method, signal }) => {
    if (pathname !== "/sessions") return method === "GET" ? hang(signal) : json({ lock_index: 5, modify_index: 5 });
    return responses.pop() ?? json({ id: "s" });
  });
  expect(await konsul.withLock("k", {}, ({ fencingToken }) => fencingToken)).toBe(5);
});

test("a write whose agent dies is unknown, also when an earlier read left a connection open", async () => {
  const server = Bun.listen({
    hostname: "127.0.0.1",
    port: 0,
    socket: {
      data(socket, bytes) {
        if (bytes.toString().startsWith("PUT")) server.stop(true);
        else socket.write('HTTP/1.1 200 OK\r\nX-Konsul-Index: 1\r\nContent-Length: 11\r\n\r\n{"key":"k"}');
      },
    },
  });
  const { kv } = new Konsul({ addresses: [`127.0.0.1:${server.port}`], timeout: "200ms" });
  await until("the key is read", async () => kv.get("k").catch(() => undefined));
  expect(await kv.put("k", "v").catch((error) => error.name)).toBe("OutcomeUnknownError");
});

test("the token follows no redirect", async () => {
  const isFollowed = async (Location: string, headers: object) => {
    let hasArrived = false;
    const respond = ({ pathname }: URL) => {
      if (pathname === "/kv") return new Response(null, { status: 307, headers: { ...headers, Location } });
      hasArrived = true;
      return json({ modify_index: 7 });
    };
    const { kv } = clientOf(respond, { addresses: ["https://a.invalid"], timeout: "20ms" });
    await kv.put("k", "v").catch(() => {});
    return hasArrived;
  };
  expect(await isFollowed("https://leader.invalid/next", HEADERS)).toBe(false);
  expect(await isFollowed("https://login.invalid/next", {})).toBe(false);
});

test("a watch outlasts the 404 of a proxy, and does not take it for a state", async () => {
  const watches = [
    (konsul: Konsul) => konsul.kv.watch({ key: "k" }),
    (konsul: Konsul) => konsul.kv.watch({ prefix: "k" }),
    (konsul: Konsul) => konsul.services.watch("web"),
  ];
  const state = (value: string) =>
    json({ key: "k", value, entries: [{ key: "k", value }], instances: [{ id: value }] });
  for (const watch of watches) {
    const responses = [state("first"), new Response("no backend", { status: 404 }), state("second")];
    const states = watch(clientOf(() => responses.shift() ?? failure("permission_denied", 403)));
    expect(Bun.inspect((await states.next()).value)).toContain("first");
    expect(Bun.inspect((await states.next()).value)).toContain("second");
    await states.return();
  }
});

/** An agent that grants every lock. */
const granting = async ({ pathname }: URL, { method, signal }: any) =>
  method === "GET" ? hang(signal) : json(pathname === "/sessions" ? { id: "s" } : { lock_index: 5, modify_index: 5 });

test("another server's response does not renew a lock", async () => {
  const konsul = clientOf(async (url, init) =>
    url.pathname.endsWith("/renew") ? Response.json({}) : granting(url, init),
  );
  const held = konsul.withLock("k", { ttl: "1s" }, async ({ signal }) => until("it is lost", () => signal.aborted));
  expect(await held.catch((error) => error.code)).toBe("lock_lost");
});

test("a candidate stays in the election, wherever a freeze interrupts it", async () => {
  const now = Date.now.bind(Date);
  for (let frozenAt = 0; frozenAt < 12; frozenAt += 1) {
    let readings = 0;
    const clock = spyOn(Date, "now").mockImplementation(() => now() + ((readings += 1) > frozenAt ? 60_000 : 0));
    try {
      expect(await clientOf(granting, { onError: () => {} }).lead("k", {}, () => {})).toBeUndefined();
    } finally {
      clock.mockRestore();
    }
  }
});

test("a Map in place of an object is rejected, because its entries would be ignored", async () => {
  const { kv, services } = clientOf(() => json({ modify_index: 7 }));
  const map: any = new Map([["cas", "1"]]);
  expect(await kv.put("k", "v", map).catch(String)).toContain("options must be an object: it is a Map");
  expect(await services.register({ name: "web", address: "a", port: 1, meta: map }).catch(String)).toContain(
    "meta must be",
  );
});

test("requests leave a stale agent for a fresh one, and stay if there is none", async () => {
  const ages = { a: 0, b: 60_000, c: 0 };
  const probed = [];
  const fetch = async (url: string, { signal }) => {
    const { hostname, pathname } = new URL(url);
    if (pathname === "/health/live") probed.push(hostname);
    if (ages[hostname] === undefined) return hang(signal);
    return Response.json({ hostname }, { headers: { ...HEADERS, "X-Konsul-Last-Contact": `${ages[hostname]}` } });
  };
  const addresses = ["http://a", "http://b", "http://c"];
  const transport = new Transport({ addresses, fetch, timeoutMs: 600_000, attemptMs: 600_000 });
  const read = async () => (await transport.json({ path: "/kv/k" })).hostname;
  expect(await read()).toBe("a");
  ages.a = 4000;
  expect([await read(), await read()]).toEqual(["a", "c"]);
  Object.assign(ages, { a: undefined, c: 4000 });
  expect([await read(), await read()]).toEqual(["c", "c"]);
  probed.length = 0;
  expect([await read(), probed]).toEqual(["c", []]);
});
