import { afterEach, describe, expect, test } from "bun:test";
import { connect } from "node:net";
import { requires } from "../../../../test/requires.ts";
import { until } from "../../../../test/until.ts";
import { Failure } from "../../../app/index.ts";
import { Budget, retaining } from "../../../base/index.ts";
import { readBytes } from "../body.ts";
import { startHttpServer } from "../server.ts";
import { sizedResponse, sizeOfResponse } from "./response-size.ts";

const MIB = 1024 * 1024;
const ends = [];
afterEach(async () => {
  for (const end of ends.splice(0)) await end();
});

/** A listener whose budget's time passes only by `advance`, by default a tenth of a second at a time. */
function setUp(limits = {}, host = "127.0.0.1") {
  let [time, timers] = [0, []];
  const at = (due, task) => {
    const timer = { due, task };
    timers.push(timer);
    return { cancel: () => void (timers = timers.filter((one) => one !== timer)) };
  };
  const advance = async (ms, stepMs = 100) => {
    for (const end = time + ms; time < end; await Bun.sleep(1)) {
      time += stepMs;
      const due = timers.filter((timer) => timer.due <= time);
      timers = timers.filter((timer) => timer.due > time);
      for (const { task } of due) task();
    }
  };
  const rejections = [];
  const { http } = new Budget({
    clock: { now: () => time, at, defer: (task) => void setImmediate(task) },
    limitOf: (resource) => limits[resource] ?? 1e9,
    onRejection: ({ limit, reason }) => rejections.push(`${limit}: ${reason}`),
  }).ports;
  const release = Promise.withResolvers();
  const seen = { requests: 0 };
  const handle = async (request, listener) => {
    const path = new URL(request.url).pathname;
    seen.requests += 1;
    const refusal = path === "/long" ? listener.admitLong(request, false) : undefined;
    if (refusal !== undefined) throw refusal;
    if (path === "/backup") {
      listener.admitLong(request, false);
      let size = 0;
      for await (const part of request.body) size += part.length;
      return new Response(String(size));
    }
    if (request.method === "PUT") await readBytes(request, 8 * MIB);
    if (path === "/long" || path === "/slow") await release.promise;
    if (path !== "/large" && path !== "/list") return new Response("done");
    const list = new ReadableStream({ pull: (controller) => controller.enqueue(new Uint8Array(65_536)) });
    const response = sizedResponse(path === "/list" ? retaining(list, () => 30 * MIB) : new Uint8Array(12 * MIB), {});
    const tooMuch = listener.admitResponse(request, sizeOfResponse(response), request.method === "GET");
    if (tooMuch !== undefined) throw tooMuch;
    return response;
  };
  const fetchOrRefuse = async (request, listener) =>
    handle(request, listener).catch((cause) => new Response("", cause instanceof Failure ? cause : { status: 400 }));
  const server = startHttpServer({ fetch: fetchOrRefuse }, { host, port: 0, budget: http });
  const sockets = [];
  ends.push(async () => {
    for (const socket of sockets) socket.destroy();
    await server.stop(true);
  });
  const open = async (text = "", { reads = true } = {}) => {
    const socket = connect(server.port, host === "::" ? "127.0.0.1" : host).on("error", () => undefined);
    sockets.push(socket);
    const client = { socket, got: "", all: "", isClosed: false };
    socket.on("close", () => (client.isClosed = true));
    if (reads) socket.on("data", (bytes) => (client.got += bytes.toString("latin1", 0, 200)));
    if (reads)
      socket.on("data", (bytes) => (client.all += bytes.toString("latin1", 0, Math.max(0, MIB - client.all.length))));
    await new Promise((resolve) => void socket.once("connect", resolve));
    if (text !== "") await new Promise((resolve) => void socket.write(text, resolve));
    return client;
  };
  const soon = async (what, probe) => until(what, async () => advance(300).then(probe));
  /** In steps that do not pass for a pause of the process. */
  const pause = async (seconds) => advance(seconds * 1000, 1000);
  const muchLater = async (what, probe) => until(what, async () => pause(10).then(probe));
  return {
    server,
    http,
    spend: (ms) => (time += ms),
    advance,
    pause,
    soon,
    muchLater,
    open,
    rejections,
    seen,
    release: () => release.resolve(),
  };
}

const get = (path) => `GET ${path} HTTP/1.1\r\nHost: a\r\n\r\n`;
const put = (path, size, sent) =>
  `PUT ${path} HTTP/1.1\r\nHost: a\r\nContent-Length: ${size}\r\n\r\n${"x".repeat(sent)}`;
const statusOf = (client) => client.got.slice(9, 12);

describe.if(requires("linux"))("connections", () => {
  test.each(["127.0.0.1", "::1", "::"])("silent ones make room, and never a running request (%s)", async (host) => {
    const { http, soon, open, seen, release, rejections } = setUp({ connections: 16 }, host);
    const running = [await open(get("/long")), await open(put("/slow", 3, 3))];
    await until("both run", () => seen.requests === 2);
    const silent = [];
    for (let count = 0; count < 40; count += 1) silent.push(await open());
    await soon("26 are closed", () => silent.filter(({ isClosed }) => isClosed).length === 26);
    expect(http.connections.used).toBe(16);
    expect(new Set(silent.filter(({ isClosed }) => isClosed).map(statusOf))).toEqual(new Set(["429"]));
    expect(rejections[0]).toContain("limits.max_connections");
    release();
    await until("both succeed", () => running.every((client) => statusOf(client) === "200"));
  });

  test("idle ones make room without a word", async () => {
    const { soon, open } = setUp({ connections: 16 });
    const idle = [];
    for (let count = 0; count < 20; count += 1) idle.push(await open(get("/")));
    await until("all are served", () => idle.every(({ got }) => got.endsWith("done")));
    await soon("4 are closed", () => idle.filter(({ isClosed }) => isClosed).length === 4);
    expect(idle.every(({ got }) => got.endsWith("done"))).toBe(true);
  });

  test("blocking queries leave connections to other requests, and give their claims back", async () => {
    const { http, soon, open, seen, release } = setUp({ connections: 16 });
    const long = [];
    for (let count = 0; count < 16; count += 1) long.push(await open(get("/long")));
    await until("all have arrived", () => seen.requests === 16);
    await until("2 are refused", () => long.filter((client) => statusOf(client) === "429").length === 2);
    release();
    await soon("no stream is left", () => http.streams.used === 0);
  });

  test("dripped headers end with 408, and an idle connection or a long request has no such deadline", async () => {
    const { advance, open, rejections } = setUp();
    const [dripping, idle, long] = [await open(get("/")), await open(get("/")), await open(get("/long"))];
    await until("it is served", () => dripping.got !== "");
    await advance(1000);
    dripping.got = "";
    dripping.socket.write("GET / HTTP/1.1\r\nA: ");
    await until("it is closed", async () => {
      dripping.socket.write("a");
      await advance(1000);
      return dripping.got !== "";
    });
    await advance(60_000);
    expect([statusOf(dripping), idle.isClosed, long.isClosed]).toEqual(["408", false, false]);
    expect(rejections).toEqual(["deadline: waited 10 s for a request"]);
  });
});

describe.if(requires("linux"))("bodies", () => {
  const chunked = "PUT / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n5\r\nab";
  test.each([
    ["small", put("/", 1000, 3)],
    ["large", put("/", MIB, 100_000)],
    ["chunked", chunked],
  ])("a %s one that stalls ends with 408", async (_, text) => {
    const { http, muchLater, open, rejections } = setUp();
    const client = await open(text);
    await muchLater("it is closed", () => client.isClosed);
    expect([statusOf(client), rejections]).toEqual(["408", ["deadline: waited 240 s for more of a body"]]);
    expect(http.buffered_bytes.used).toBe(0);
  });

  test.each([1000, MIB])("one of %d bytes may pause for minutes", async (size) => {
    const { pause, open, seen, rejections } = setUp();
    const client = await open(put("/", size, 3));
    await until("it has begun", () => seen.requests === 1);
    await pause(230);
    client.socket.write("x".repeat(size - 3));
    await until("it has a response", () => client.got !== "");
    expect([statusOf(client), rejections]).toEqual(["200", []]);
  });

  test("beyond the budget a large one gets 429, and later takes the place of a stalled one", async () => {
    const { http, advance, open } = setUp({ buffered_bytes: 4 * MIB });
    const stalled = [];
    for (let count = 1; count <= 3; count += 1) {
      stalled.push(await open(put("/", 2 * MIB, MIB)));
      await until("it has arrived", () => http.buffered_bytes.used === count * MIB);
    }
    const [refused, small] = [await open(put("/", MIB, MIB)), await open(put("/", 100, 100))];
    await until("both have a response", () => refused.got !== "" && small.got !== "");
    expect([statusOf(refused), statusOf(small)]).toEqual(["429", "200"]);
    expect(refused.got).toMatch(/retry-after: 1/i);
    await advance(1000);
    const late = await open(put("/", MIB, MIB));
    await until("both have a response", () => late.got !== "" && stalled[0].got !== "");
    expect([late, ...stalled].map(statusOf)).toEqual(["200", "429", "", ""]);
  });

  test("a backup may be larger than the budget, and take longer than any deadline", async () => {
    const { pause, open, rejections } = setUp({ buffered_bytes: 8 * MIB });
    const client = await open(put("/backup", 12 * MIB, 0));
    for (let count = 0; count < 6; count += 1) {
      await new Promise((resolve) => void client.socket.write(new Uint8Array(2 * MIB), resolve));
      await pause(50);
    }
    await until("it has arrived", () => client.got.endsWith(String(12 * MIB)));
    expect(rejections).toEqual([]);
  });
});

describe.if(requires("linux"))("responses", () => {
  test("unread ones fill the budget for reads, never for a write, and end at their deadline", async () => {
    const { http, muchLater, open, seen, rejections } = setUp({ buffered_bytes: 32 * MIB });
    for (let count = 0; count < 2; count += 1) await open(get("/large"), { reads: false });
    await until("both are made", () => seen.requests === 2);
    const [read, write] = [await open(get("/large")), await open(put("/large", 1, 1))];
    await until("both have a response", () => read.got !== "" && write.got !== "");
    expect([statusOf(read), statusOf(write)]).toEqual(["429", "200"]);
    await until("the write has all of its response", () => write.socket.bytesRead > 12 * MIB);
    await muchLater("all is given back", () => http.buffered_bytes.used === 0);
    expect(rejections).toContain("deadline: waited 240 s for the caller to read");
  });

  test("a caller may pause for minutes, and then read all of it", async () => {
    const { pause, open, seen, rejections } = setUp();
    const { socket } = await open(get("/large"), { reads: false });
    await until("it is made", () => seen.requests === 1);
    await pause(230);
    expect(rejections).toEqual([]);
    socket.resume();
    await until("all has arrived", () => socket.bytesRead > 12 * MIB);
  });

  test("those that are read give their claims back at once", async () => {
    const { server } = setUp({ buffered_bytes: 32 * MIB });
    for (let count = 0; count < 8; count += 1)
      expect((await (await fetch(`http://127.0.0.1:${server.port}/large`)).bytes()).length).toBe(12 * MIB);
  });

  test("a stream that is not read counts with what it retains", async () => {
    const { http, soon, open, rejections } = setUp({ buffered_bytes: 64 * MIB });
    for (let count = 0; count < 3; count += 1) await open(get("/list"), { reads: false });
    await soon("two are dropped", () => http.connections.used === 1 && rejections.length === 2);
    expect(rejections.join()).not.toContain("deadline");
  });
});

test.if(requires("linux"))(
  "a drain refuses new connections, and closes an open one after its next response",
  async () => {
    const { server, open, advance } = setUp();
    const client = await open(get("/"));
    await until("it is served", () => client.got !== "");
    await server.drain();
    await advance(500);
    expect(await fetch(`http://127.0.0.1:${server.port}/`).catch(({ code }) => code)).toMatch(/refused/i);
    client.got = "";
    client.socket.write(get("/"));
    await until("it is closed", () => client.isClosed);
    expect(client.got).toMatch(/^HTTP\/1.1 200 .*connection: close/is);
  },
);

test("a drain outlasts the transfer of leadership, however quiet the clients are", async () => {
  const [idle, waiting, handOver] = [setUp(), setUp(), Promise.withResolvers()];
  for (const { server } of [idle, waiting]) await fetch(`http://127.0.0.1:${server.port}/`);
  const drained = waiting.server.drain(handOver.promise);
  await idle.server.drain();
  await idle.server.drain();
  expect(Bun.peek.status(drained)).toBe("pending");
  handOver.resolve();
  await drained;
});

describe.if(requires("linux"))("pipelined requests", () => {
  const KIB = 1024;
  const behind = (bytes) => get("/").repeat(bytes / get("/").length);
  const countOf = (client) => client.all.split("done").length - 1;

  test("are answered in order behind a pending one, and count until then", async () => {
    const { http, soon, open, release } = setUp();
    const client = await open(get("/long") + behind(54 * KIB));
    await soon("they count", () => http.buffered_bytes.used > 53 * KIB);
    release();
    await until("all are answered", () => countOf(client), { equals: 1 + 2048 });
    await soon("nothing counts", () => http.buffered_bytes.used === 0);
  });

  test.each([
    ["a blocking query", get("/long")],
    ["a write", put("/slow", 3, 3)],
    ["a large write", put("/slow", 200 * KIB, 200 * KIB)],
    ["served requests and a blocking query", get("/").repeat(10) + put("/", 100 * KIB, 100 * KIB) + get("/long")],
  ])("above 64 KiB behind %s close the connection, and never run", async (_, text) => {
    const { http, soon, open, seen, release, rejections } = setUp();
    const client = await open(text + behind(80 * KIB));
    await soon("it is closed", () => client.isClosed);
    const ranCount = text.split("HTTP/1.1").length - 1;
    release();
    await soon("nothing counts", () => http.buffered_bytes.used === 0 && http.connections.used === 0);
    expect(seen.requests).toBe(ranCount);
    // A 429 would say that the pending write had not been done.
    expect(client.all).not.toContain("429");
    expect(rejections).toEqual(["buffered_bytes: the client has pipelined more than 64 KiB behind a pending request"]);
  });

  test("add up over the rounds", async () => {
    const { advance, open } = setUp();
    const client = await open(get("/long"));
    await until("it is closed", async () => {
      client.socket.write(behind(KIB * 10));
      await advance(1000);
      return client.isClosed;
    });
    expect(client.socket.bytesWritten).toBeLessThan(200 * KIB);
  });

  test("of many connections stay within the budget", async () => {
    const { http, soon, open } = setUp({ buffered_bytes: 256 * KIB });
    const clients = [];
    for (let count = 0; count < 10; count += 1) clients.push(await open(get("/long") + behind(60 * KIB)));
    await soon("6 are closed", () => clients.filter(({ isClosed }) => isClosed).length === 6);
    expect(http.buffered_bytes.used).toBeLessThan(256 * KIB);
  });

  test("that evict another connection bring the next round forward", async () => {
    const { http, advance, soon, open, rejections } = setUp({ buffered_bytes: 100 * KIB });
    await open(get("/long") + behind(60 * KIB));
    await soon("they count", () => http.buffered_bytes.used > 59 * KIB);
    await open(get("/long") + behind(60 * KIB));
    for (let ms = 0; ms < 5000 && rejections.length === 0; ms += 1) await advance(1, 1);
    await open(get("/long") + behind(80 * KIB));
    // Less than the usual rest between two rounds.
    await advance(200, 1);
    expect(rejections).toHaveLength(2);
  });

  test.each([
    ["many small requests", get("/"), 3000],
    ["large headers", `GET / HTTP/1.1\r\nHost: a\r\nCookie: ${"c".repeat(12 * KIB)}\r\n\r\n`, 20],
    ["large bodies", put("/", MIB, MIB), 3],
    ["a body that nothing reads", `GET / HTTP/1.1\r\nHost: a\r\nContent-Length: ${MIB}\r\n\r\n${"x".repeat(MIB)}`, 1],
    [
      "a body in small chunks",
      `PUT / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n${"1\r\nx\r\n".repeat(50_000)}0\r\n\r\n`,
      1,
    ],
  ])("are not suspected in a blocking query that follows %s", async (_, text, count) => {
    const { http, advance, open, seen, rejections } = setUp();
    const client = await open();
    for (let sent = 0; sent < count; sent += 1)
      await new Promise((resolve) => void client.socket.once("data", resolve).write(text));
    client.socket.write(get("/long"));
    await until("it waits", () => seen.requests === count + 1);
    await advance(3000);
    expect([client.isClosed, http.buffered_bytes.used, rejections]).toEqual([false, 0, []]);
  });

  test("let other work run between the turns of the event loop", async () => {
    const { server, open, spend } = setUp();
    const counts = [];
    let count = 0;
    const fetch = () => {
      spend(1);
      if (count === 0) setImmediate(() => counts.push(count));
      count += 1;
      return new Response("");
    };
    server.serve({ fetch });
    await open(get("/").repeat(1000));
    await until("all are served", () => count === 1000);
    expect(counts[0]).toBeLessThan(200);
  });
});
