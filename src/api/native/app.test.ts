import { describe, expect, test } from "bun:test";
import { until } from "../../../test/until.ts";
import { ApiError } from "../../app/index.ts";
import { createLogger, Metrics } from "../../telemetry/index.ts";
import { createApp, RequestMetrics, startHttpServer, type Api, type Endpoint } from "../http/index.ts";
import { nativeApi } from "./native-api.ts";

/** A minimal API beside the native one. */
function apiWith(routes: Readonly<Record<string, Endpoint["handle"]>>): Api {
  return {
    prefix: "/v3/",
    addRoutes: (table) => {
      for (const [path, handle] of Object.entries(routes))
        table.add("PUT", `/v3/${path}`, { handle, waits: ["index"], ...(path === "slow" ? { takesLong: true } : {}) });
    },
    secretOf: () => undefined,
    refuse: ({ status, message }, { requestId }) =>
      new Response(`no: ${message}`, { status, headers: { "X-Request-Id": requestId } }),
  };
}

function open(
  routes: Readonly<Record<string, Endpoint["handle"]>>,
  clock = { now: () => performance.now() },
  api = apiWith(routes),
) {
  const lines: string[] = [];
  const metrics = new Metrics();
  const logger = createLogger({ level: "info", format: "text", now: Date.now, write: (line) => lines.push(line) });
  const requests = new RequestMetrics(metrics);
  const native = nativeApi({ isMetricsPublic: false, hasSwagger: false, hasUi: false });
  const freshness = () => ({ stateIndex: 1, lineage: "", hasLeader: true, ageMs: 0 });
  const context = {
    clock,
    logger,
    metrics,
    replica: {
      freshness,
      lag: { isLongCutOff: false },
      refusal: () => undefined,
      mayAwaitRestore: () => false,
      isOlderThanShown: () => false,
    },
    access: { isEnabled: false },
  };
  const execute = (endpoint, incoming) => endpoint.handle(context, incoming);
  return { app: createApp(context, { apis: [native, api], requests, execute }), lines, metrics };
}

const named: Endpoint["handle"] = (_, { rawName, requestId, caller }) => {
  caller.open();
  return Response.json([rawName, requestId]);
};

async function put(app: ReturnType<typeof createApp>, path: string, origin = "http://localhost") {
  const response = await app.fetch(
    new Request(`${origin}${path}`, { method: "PUT", headers: { "X-Request-Id": "mine" } }),
  );
  return [response.status, await response.text()];
}

describe("Elysia", () => {
  const text: Endpoint["handle"] = async (_, { request, caller }) => {
    caller.open();
    return new Response(await request.bytes());
  };

  test("serves a route without a promise", () => {
    const { app } = open({ "item/{name}": named, own: named });
    for (const path of ["item/a", "own"])
      expect(app.fetch(new Request(`http://localhost/v3/${path}`, { method: "PUT", body: "a" }))).toBeInstanceOf(
        Response,
      );
  });

  test("leaves the body to the pipeline", async () => {
    const init = { method: "PUT", body: "{no JSON", headers: { "Content-Type": "application/json" } };
    const response = await open({ text }).app.fetch(new Request("http://localhost/v3/text", init));
    expect(await response.text()).toBe("{no JSON");
  });

  test("does not pass a method that a path lacks to a wider pattern", async () => {
    const api = apiWith({ "item/{name}": named });
    const addRoutes: Api["addRoutes"] = (routes) => {
      api.addRoutes(routes);
      for (const path of ["/v3/item/own", "/v3/item/:name/copy"]) routes.add("GET", path, { handle: named });
    };
    const { app } = open({}, undefined, { ...api, addRoutes });
    for (const path of ["own", "a/copy"]) expect((await put(app, `/v3/item/${path}`))[0]).toBe(405);
  });

  test("does not read an endless response to HEAD", async () => {
    const handle: Endpoint["handle"] = (_, { caller, method }) => {
      caller.open();
      return new Response(
        new ReadableStream({ pull: (stream) => stream.error(new Error("read")) }, { highWaterMark: 0 }),
        {
          headers: { "X-Method": method },
        },
      );
    };
    const addRoutes: Api["addRoutes"] = (routes) => {
      for (const path of ["/v3/own", "/v3/item/{name}"]) routes.add("GET", path, { handle });
    };
    const { app } = open({}, undefined, { ...apiWith({}), addRoutes });
    for (const path of ["own", "item/a"]) {
      const response = await app.fetch(new Request(`http://localhost/v3/${path}`, { method: "HEAD" }));
      expect([response.headers.get("X-Method"), response.bodyUsed, response.body]).toEqual([
        "HEAD",
        false,
        expect.anything(),
      ]);
    }
  });

  test("does not answer with the message of an exception", async () => {
    const refuse = () => {
      throw new Error("a bug");
    };
    const { app } = open({}, undefined, { ...apiWith({}), refuse });
    expect(await put(app, "/v3/unknown").catch((cause) => cause)).toEqual(new Error("a bug"));
  });
});

describe("a request", () => {
  test("goes to the API of its prefix, with the name in its path as it came, whatever the host", async () => {
    const { app } = open({ "item/{name}": named, "item/{name}/copy": named, "item/own": named });
    for (const origin of ["https://127.0.0.1:8888", "https://a", "http://a"]) {
      for (const [path, name] of [
        ["a/b//c/", "a/b//c/"],
        ["a%2Fb", "a%2Fb"],
        ["%zz", "%zz"],
        ["", ""],
        ["x/copy", "x"],
        ["x/y", "x/y"],
        ["own", ""],
      ])
        expect([path, ...(await put(app, `/v3/item/${path}`, origin))]).toEqual([path, 200, `["${name}","mine"]`]);
    }
    expect(await put(app, "/v3/item")).toEqual([200, '["","mine"]']);
    for (const path of ["/v3/", "/v3/items", "/v3/ite"])
      expect(await put(app, path)).toEqual([404, expect.stringMatching(/^no: /)]);
    for (const path of ["/v3", "/v30/item/a", "/x/v3/item/a"])
      expect(await put(app, path)).toEqual([404, expect.stringContaining('"not_found"')]);
  });

  test("is counted by its route", async () => {
    const { app, metrics } = open({ "item/{name}": named });
    for (const path of ["item/a", "item/b", "other"]) await put(app, `/v3/${path}`);
    const text = await metrics.scrape();
    expect(text).toContain('konsul_http_requests_total{method="PUT",route="/v3/item/{name}",status="200"} 2');
    expect(text).toContain('konsul_http_requests_total{method="PUT",route="/v3/*",status="404"} 1');
    expect(text).toContain("konsul_http_requests_in_flight 0");
  });

  test("whose route checks no permission gets an internal error, with a sync or an async handler", async () => {
    const { app, lines } = open({ now: () => new Response("secret"), late: async () => new Response("secret") });
    for (const path of ["/v3/now", "/v3/late"]) {
      expect(await put(app, path)).toEqual([500, expect.not.stringContaining("secret")]);
      expect(lines.pop()).toContain(`Nothing asked whether PUT ${path} is allowed`);
    }
  });

  test("that hits a bug gets the API's own error format, and the log has the error under its request ID", async () => {
    const fail = () => {
      throw new Error("out of order");
    };
    const refuse = async () => Promise.reject(new ApiError("conflict", "taken"));
    const { app, lines } = open({ fail, refuse });
    expect(await put(app, "/v3/refuse")).toEqual([409, "no: taken"]);
    expect(lines).toEqual([]);
    expect(await put(app, "/v3/fail")).toEqual([500, expect.not.stringContaining("out of order")]);
    expect(lines.join("\n")).toMatch(/request_id=mine.*out of order/s);
  });

  test("that takes long is logged, unless its route is slow by nature or it is a blocking query", async () => {
    let now = 0;
    const handle: Endpoint["handle"] = (context, incoming) => {
      now += 2000;
      return named(context, incoming);
    };
    const { app, lines } = open({ slow: handle, quick: handle }, { now: () => now });
    for (const path of ["slow", "quick", "quick?index=7"]) await put(app, `/v3/${path}`);
    expect(lines).toEqual([expect.stringMatching(/Slow request.*\/v3\/quick/)]);
  });
});

test("a client that disconnects in the middle of its body is not an internal error", async () => {
  const read: Endpoint["handle"] = async (_, { request }) => new Response(await request.bytes());
  const { app, metrics, lines } = open({ read });
  const server = startHttpServer(app, { host: "127.0.0.1", port: 0 });
  const socket = await Bun.connect({ hostname: "127.0.0.1", port: server.port, socket: { data: () => undefined } });
  socket.write("PUT /v3/read HTTP/1.1\r\nHost: konsul\r\nContent-Length: 10\r\n\r\nhalf");
  await until("the request is in flight", async () =>
    (await metrics.scrape()).includes("konsul_http_requests_in_flight 1"),
  );
  socket.terminate();
  await until("the request has ended", async () =>
    (await metrics.scrape()).includes("konsul_http_requests_in_flight 0"),
  );
  expect(await metrics.scrape()).toContain('{method="PUT",route="/v3/read",status="400"} 1');
  expect(lines).toEqual([]);
  await server.stop(true);
});
