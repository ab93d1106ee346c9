import { once } from "node:events";
import { join } from "node:path";
import { connect } from "node:tls";
import { afterEach, expect, test } from "bun:test";
import { kernelSockets } from "../../src/api/http/budget/kernel-sockets.ts";
import { startHttpServer } from "../../src/api/http/index.ts";
import { make } from "../../src/transport/testing/make-certificate.ts";
import { requires } from "../requires.ts";
import { until } from "../until.ts";

const ca = await make("ca", undefined);
const issue = async (name, by = ca) => {
  const { cert, key } = await make(name, by, [{ type: "dns", value: "konsul.test" }]);
  return { cert, key };
};
const endings = [];

afterEach(async () => {
  for (const end of endings.splice(0)) await end();
});

function serve(fetch, tls, more = {}) {
  const server = startHttpServer({ fetch }, { host: "127.0.0.1", port: 0, tls, ...more });
  endings.push(() => server.stop(true));
  return server;
}

async function open({ port }, own = {}) {
  const socket = connect({ host: "127.0.0.1", port, ca: ca.cert, servername: "konsul.test", ...own });
  socket.on("error", () => undefined);
  await once(socket, "secureConnect");
  const get = async () => {
    socket.write("GET / HTTP/1.1\r\nHost: a\r\n\r\n");
    return String((await once(socket, "data"))[0]);
  };
  return { socket, get };
}

test.if(requires("linux"))("renewals under load fail no write on kept or new connections", async () => {
  let [current, writes] = [await issue("first"), 0];
  const store = async (request) => {
    await request.text();
    writes += 1;
    return new Response("stored");
  };
  const server = serve(store, () => current);
  const script = join(import.meta.dir, "certificate-renewal-child.ts");
  const load = Bun.spawn([process.execPath, script, "127.0.0.1", String(server.port), ca.cert], { stdin: "pipe" });
  endings.push(() => load.kill("SIGKILL"));
  const listeners = () => kernelSockets().listenersAt({ address: "127.0.0.1", port: server.port }).length;
  for (let renewal = 1; renewal <= 40; renewal += 1) {
    const before = writes;
    await until("more writes arrive", () => writes > before + 20, { everyMs: 5 });
    current = await issue(`renewal-${renewal}`);
    server.renewCertificates();
    const { socket } = await open(server);
    expect(socket.getPeerCertificate().subject.CN).toBe(`renewal-${renewal}`);
    socket.destroy();
    if (renewal % 20 === 0) await until("the replaced listeners are closed", listeners, { equals: 1 });
  }
  await load.stdin.end();
  expect(await load.stdout.json()).toEqual({ failures: [], names: ["renewal-40"] });
  expect(() => serve(store, () => current, { port: server.port })).toThrow();
});

test.if(requires("linux"))("an idle connection outlives a renewal, but not the removal of a client CA", async () => {
  const [own, client, other] = [await issue("server"), await issue("client"), await make("other", undefined)];
  let trusted = ca.cert;
  const server = serve(
    () => new Response(""),
    () => ({ ...own, ca: trusted, requestCert: true, rejectUnauthorized: true }),
  );
  const [kept, cut] = [await open(server, client), await open(server, client)];
  await Promise.all([kept.get(), cut.get()]);
  trusted = `${ca.cert}\n${other.cert}`;
  server.renewCertificates();
  expect(await kept.get()).toMatch(/ 200 .*connection: close/is);
  trusted = other.cert;
  server.renewCertificates();
  await until("the connection is closed", () => cut.socket.closed);
  expect(await (await open(server, await issue("client", other))).get()).toContain(" 200 ");
});

test("a stop waits for requests that came before a renewal of the certificate", async () => {
  const [answer, asked] = [Promise.withResolvers(), Promise.withResolvers()];
  const own = await issue("server");
  const fetchLate = async () => {
    asked.resolve();
    return answer.promise;
  };
  const server = serve(fetchLate, () => own);
  const response = (await open(server)).get();
  await asked.promise;
  server.renewCertificates();

  let hasStopped = false;
  const stopped = server.stop(false).then(() => (hasStopped = true));
  await Bun.sleep(20);
  expect(hasStopped).toBe(false);

  answer.resolve(new Response("done"));
  expect(await response).toContain("done");
  await stopped;
});
