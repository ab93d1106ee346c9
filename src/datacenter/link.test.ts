// A link against scripted servers. Polls happen only when the test says so.
import { afterEach, expect, test } from "bun:test";
import { once } from "node:events";
import { createServer } from "node:http";
import { createServer as createSecureServer } from "node:https";
import { until } from "../../test/until.ts";
import { whileAllowed } from "../app/index.ts";
import { utf8 } from "../base/index.ts";
import { createAuthority, issueForServer, newKey } from "../pki/index.ts";
import { dial } from "./dial.ts";
import { Link, RUNNING_MAX } from "./link.ts";
import { READS_MAX, SharedReads } from "./shared-reads.ts";

const READ = { method: "GET", path: "/a", headers: [], hasLinkToken: true, isRead: true, timeoutMs: undefined };
const WRITE = { ...READ, method: "PUT", body: utf8("v"), hasLinkToken: false, isRead: false };
const SITE = { name: "west", clusterId: "c", addresses: ["http://a"], ca: "", isLinked: true };

const cleanUps: (() => void)[] = [];
afterEach(() => cleanUps.splice(0).forEach((cleanUp) => cleanUp()));

/** `handle` gets all but polls. */
async function serve(handle = (_, response) => response.end("{}"), tls?) {
  const remote = { address: "", requests: [], sockets: new Set(), site: SITE, isFrozen: false, handle, close };
  const listener = (request, response) => {
    if (request.url !== "/link") remote.requests.push(request);
    if (remote.isFrozen) return;
    response.setHeader("x-konsul-cluster", `${remote.site.clusterId}.1`);
    if (request.url === "/link") response.end(JSON.stringify(remote.site));
    else remote.handle(request, response);
  };
  const server = tls === undefined ? createServer(listener) : createSecureServer(tls, listener);
  server.on("connection", (socket) => remote.sockets.add(socket.on("close", () => remote.sockets.delete(socket))));
  await once(server.listen({ port: 0, host: "127.0.0.1", backlog: 2048 }), "listening");
  remote.address = `${tls === undefined ? "http" : "https"}://127.0.0.1:${server.address().port}`;
  function close() {
    server.close();
    server.closeAllConnections();
  }
  cleanUps.push(close);
  return remote;
}

function open(remotes, ca = "") {
  const timers = new Set<() => void>();
  const clock = {
    nowMs: 0,
    now: () => clock.nowMs,
    at: (_, task) => (timers.add(task), { cancel: () => timers.delete(task) }),
    fire: () => [...timers].forEach((task) => (timers.delete(task), task())),
  };
  const stored = { clusterId: "c", addresses: remotes.map(({ address }) => address), ca, secret: "s" };
  const link = new Link({ name: "west", clock, onPolled: async () => undefined, onChange: () => undefined }, stored);
  cleanUps.push(() => link.close("closed"));
  const polled = async () => until("the poll has ended", () => timers.size > 0);
  const poll = async () => {
    await polled();
    clock.fire();
    await polled();
  };
  return { link, clock, polled, poll };
}

const textOf = async (outcome) => (await outcome).response.text();
const received = async (remote, count) => until("the requests arrive", () => remote.requests.length >= count);

test("a request waits for the first poll, and names its target", async () => {
  const remote = await serve(({ headers }, response) => response.end(JSON.stringify(headers)));
  const { link } = open([remote]);
  expect(link.state).toBe("connecting");
  const headers = { "x-konsul-forwarded-to": "west/c", "x-konsul-token": "s" };
  expect(JSON.parse(await textOf(link.send(READ)))).toMatchObject(headers);
  expect(JSON.parse(await textOf(link.send(WRITE)))["x-konsul-token"]).toBeUndefined();
});

test("a write whose connection breaks is lost, and sent nowhere again", async () => {
  const remotes = [await serve(), await serve()];
  const { link, polled } = open(remotes);
  await polled();
  await textOf(link.send(READ));
  for (const remote of remotes) remote.handle = (request) => request.socket.destroy();
  expect((await link.send(WRITE)).kind).toBe("lost");
  expect(remotes.flatMap(({ requests }) => requests).filter(({ method }) => method === "PUT")).toHaveLength(1);
});

test("a read shares its connection with the next, and is repeated if that breaks", async () => {
  const remote = await serve();
  const { link } = open([remote]);
  await textOf(link.send(READ));
  await until("a connection is used again", async () => {
    await textOf(link.send(READ));
    return remote.requests.at(-1).socket === remote.requests.at(-2).socket;
  });
  const kept = new Set(remote.requests.map(({ socket }) => socket));
  remote.handle = ({ socket }, response) => (kept.has(socket) ? socket.destroy() : response.end("new"));
  expect(await textOf(link.send(READ))).toBe("new");
});

test("a write passes over dead addresses with its whole stream, and is unsent if all are dead", async () => {
  const echo = (request, response) => request.pipe(response);
  const remotes = [await serve(echo), await serve(echo)];
  const { link, polled } = open(remotes);
  await polled();
  await textOf(link.send(WRITE));
  remotes.find(({ requests }) => requests.length > 0).close();
  const body = new Blob(["x".repeat(300_000)]).stream();
  expect(await textOf(link.send({ ...WRITE, body }))).toHaveLength(300_000);
  for (const remote of remotes) remote.close();
  expect(await link.send(WRITE)).toEqual({ kind: "unsent", reason: "connection refused" });
});

test("only the first lookup waits for a frozen server, and the link stays up", async () => {
  const remotes = [await serve(), await serve()];
  const { link, polled } = open(remotes);
  await polled();
  await textOf(link.send(READ));
  const frozen = remotes.find(({ requests }) => requests.length > 0);
  frozen.isFrozen = true;
  for (let count = 0; count < 3; count += 1)
    expect(await textOf(link.send(READ, count === 0 ? 200 : undefined))).toBe("{}");
  expect([frozen.requests.length <= 2, link.state]).toEqual([true, "up"]);
});

test.each([429, 500, 503])("a read leaves a server that responds with %i, and the next avoids it", async (status) => {
  const remotes = [await serve(), await serve()];
  const { link, polled } = open(remotes);
  await polled();
  await textOf(link.send(READ));
  const failing = remotes.find(({ requests }) => requests.length > 0);
  failing.handle = (_, response) => response.writeHead(status).end("failed");
  expect([await textOf(link.send(READ)), await textOf(link.send(READ))]).toEqual(["{}", "{}"]);
  expect(failing.requests).toHaveLength(2);
  for (const remote of remotes) remote.handle = failing.handle;
  expect(await textOf(link.send(WRITE))).toBe("failed");
  expect(remotes.flatMap(({ requests }) => requests).filter(({ method }) => method === "PUT")).toHaveLength(1);
});

test("a response ends if its caller is rejected after it has arrived", async () => {
  const remote = await serve((_, response) => response.write("part"));
  const { link } = open([remote]);
  const caller = { refresh: async () => undefined, rejection: () => new Error("expired") };
  const replica = { retractions: { onRevocation: () => () => undefined } };
  let outcome;
  const wait = async (signal) => (outcome = await link.forward({ ...READ, signal }));
  expect(await whileAllowed(replica, { caller }, wait).catch(String)).toContain("expired");
  await outcome.ended;
});

test("a metadata address is refused before any connection", async () => {
  // With this signal nothing is dialled, also without the guard.
  const refusal = async (host) => dial({ address: `http://${host}`, ca: "" }, AbortSignal.abort()).catch(String);
  for (const host of ["169.254.169.254", "[::ffff:169.254.169.254]", "[fd00:ec2::254]", "2852039166"])
    expect(await refusal(host)).toContain("metadata service");
  expect(await refusal("127.0.0.1")).toContain("no connection");
});

test("a frozen side is found, and its requests, bodies and connections end", async () => {
  const remote = await serve((_, response) => response.write("part"));
  const { link, poll } = open([remote]);
  const body = (await link.forward(READ)).response.text().then(String, () => "failed");
  remote.isFrozen = true;
  const waiting = [link.forward(READ), link.forward(WRITE)];
  await received(remote, 3);
  await poll();
  expect([link.state, await body]).toEqual(["down", "failed"]);
  expect((await Promise.all(waiting)).map(({ kind }) => kind)).toEqual(["lost", "lost"]);
  expect(await link.forward(WRITE)).toEqual({ kind: "unsent", reason: expect.stringContaining("no response within") });
  await until("no connection is left", () => remote.sockets.size === 0);
  remote.isFrozen = false;
  await poll();
  expect(link.state).toBe("up");
});

test("running requests have a cap that lookups do not share, and every way to end frees a place", async () => {
  const remote = await serve(({ url }, response) => (url === "/a" ? response.write("part") : response.end("1")));
  const { link, clock } = open([remote]);
  const ending = new AbortController();
  const held = [];
  for (let count = 0; count < RUNNING_MAX; count += 1)
    held.push((await link.forward({ ...READ, signal: count % 2 === 0 ? ending.signal : undefined })).response);
  expect(await link.forward(READ)).toMatchObject({ kind: "unsent", reason: expect.stringContaining("already wait") });
  expect(await new SharedReads(link, clock).read("/b")).toEqual({ kind: "answer", body: 1, currentAt: 0 });
  ending.abort();
  await Promise.all(held.filter((_, at) => at % 2 === 1).map(async ({ body }) => body.cancel()));
  await until("the connections are closed", () => remote.sockets.size <= 2);
  // Its body is never read.
  await link.forward({ ...READ, path: "/b" });
  for (let count = 0; count < RUNNING_MAX; count += 1)
    await until("a place is free", async () => (await link.forward(READ)).kind === "answer");
});

test("requests that wait for a change have their own limit, and block no read or write", async () => {
  const { link } = open([await serve()]);
  link.send = async () => ({ kind: "answer", ended: new Promise(() => undefined) });
  const waiting = { ...READ, waitingMax: RUNNING_MAX + 1 };
  for (let count = 0; count <= RUNNING_MAX; count += 1) expect((await link.forward(waiting)).kind).toBe("answer");
  expect((await link.forward(waiting)).reason).toContain("limits.max_watchers");
  for (const request of [READ, WRITE]) expect((await link.forward(request)).kind).toBe("answer");
});

test("a body that is cut short fails", async () => {
  const remote = await serve((request, response) => response.write("part", () => request.socket.end()));
  expect(await textOf(open([remote]).link.send(READ)).then(String, () => "failed")).toBe("failed");
});

test("an address of another cluster gets no request after a poll, and its response counts for nothing before", async () => {
  const remote = await serve();
  const { link, polled, poll } = open([remote]);
  await polled();
  remote.site = { ...SITE, clusterId: "other" };
  expect((await link.send(READ)).reason).toContain("another cluster");
  await poll();
  remote.site = { ...SITE, name: "north" };
  await poll();
  expect([(await link.send(READ)).kind, remote.requests.length]).toEqual(["unsent", 1]);
  expect(link.error).toMatch(/no longer named west.*invite north here.*unlink west/);
});

test("a new link waits a moment for the other side to store its token", async () => {
  const remote = await serve();
  remote.site = { name: "west", clusterId: "c", isLinked: false };
  const { link, clock, poll } = open([remote]);
  await poll();
  expect(link.state).toBe("connecting");
  clock.nowMs = 60_000;
  await poll();
  expect(link.error).toContain("has ended the link");
});

test("only the link's own CA verifies a server, for the host of its address", async () => {
  const [authority, other] = [await createAuthority(), await createAuthority()];
  const serveAs = async (host) => {
    const { privateKey: key, publicKey } = newKey();
    const cert = await issueForServer(authority, [host], { publicKey, now: Date.now(), lifetimeMs: 3_600_000 });
    return serve(undefined, { key, cert });
  };
  const [right, wrong] = [await serveAs("127.0.0.1"), await serveAs("localhost")];
  const sent = async (remote, ca) => open([remote], ca).link.send(READ);
  const ca = authority.root.toString();
  expect((await sent(right, ca)).kind).toBe("answer");
  expect((await sent({ address: wrong.address.replace("127.0.0.1", "localhost") }, ca)).kind).toBe("answer");
  expect((await sent(wrong, ca)).reason).toContain("for another name");
  for (const untrusted of [other.root.toString(), ""])
    expect((await sent(right, untrusted)).reason).toMatch(/unknown authority|not trusted/);
});

test("a proxy in the environment is not used", async () => {
  const [remote, proxy] = [await serve(), await serve()];
  const script = `
    import { probe } from ${JSON.stringify(`${import.meta.dir}/probe.ts`)};
    console.log((await probe({ address: "${remote.address}", ca: "" }, { name: "west", clusterId: "c" })).kind);`;
  const env = { HTTP_PROXY: proxy.address, http_proxy: proxy.address, NODE_USE_ENV_PROXY: "1" };
  const child = Bun.spawn([process.execPath, "-e", script], { env });
  expect([await new Response(child.stdout).text(), proxy.requests]).toEqual(["found\n", []]);
});

test("lookups are shared and cached; a failure, a proxy's 404 and an endless body are no answer", async () => {
  const remote = await serve(({ url }, response) => {
    if (url === "/endless") return response.write(Buffer.alloc(33 * 1024 * 1024, " "));
    const [, status, id] = url.split("/");
    return response.writeHead(Number(status), id === undefined ? {} : { "x-request-id": id }).end("[1]");
  });
  const { link, clock, polled } = open([remote]);
  await polled();
  const reads = new SharedReads(link, clock);
  const answers = [...(await Promise.all([reads.read("/200"), reads.read("/200")])), await reads.read("/200")];
  expect([answers.map(({ body }) => body), remote.requests.length]).toEqual([[[1], [1], [1]], 1]);
  clock.fire();
  await reads.read("/200");
  expect(remote.requests).toHaveLength(2);
  expect(await reads.read("/404/id")).toEqual({ kind: "answer", body: undefined, currentAt: 0 });
  for (const path of ["/404", "/500/id", "/302/id", "/endless"]) expect((await reads.read(path)).kind).toBe("lost");
  expect((await reads.read("/200/id")).kind).toBe("answer");
});

test("lookups wait for their turn, up to a cap for each route, and are not sent without time to respond", async () => {
  const [clock, sent] = [{ time: 0, now: () => clock.time }, []];
  const send = async () => new Promise((resolve) => void sent.push(() => resolve({ kind: "lost", reason: "sent" })));
  const reads = new SharedReads({ send }, clock);
  const waiting = Array.from({ length: READS_MAX.waiting }, async (_, at) => reads.read(`/v1/catalog/node/${at}`));
  expect((await reads.read("/v1/catalog/node/0")).reason).toContain("already wait");
  waiting.push(reads.read("/v1/health/service/web"));
  await Bun.sleep(0);
  expect(sent).toHaveLength(READS_MAX.running + 1);
  for (const time of [100, 1600]) {
    clock.time = time;
    for (const respond of sent.splice(0)) respond();
    await Bun.sleep(0);
  }
  expect((await Promise.all(waiting)).filter(({ reason }) => reason === "sent")).toHaveLength(
    READS_MAX.running * 2 + 1,
  );
  void reads.read("/v1/catalog/node/0");
  await Bun.sleep(0);
  sent[0]();
});
