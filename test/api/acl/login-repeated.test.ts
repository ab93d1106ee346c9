// Nomad fails an allocation whose login fails, and never repeats a logout.
import { connect, createServer, type Socket } from "node:net";
import { afterEach, expect, test } from "bun:test";
import { until } from "../../until.ts";
import { startCluster, startMachine, stopAgents } from "../agent.ts";
import { addLoginMethod } from "../login-method.ts";

afterEach(stopAgents);

/** A proxy to a server's peer port, whose connections can lose what one side sends. */
async function startProxy(peer: string) {
  const links: [agent: Socket, server: Socket][] = [];
  const listener = createServer((agent) => {
    const server = connect(Number(peer.split(":")[1]), "127.0.0.1");
    for (const socket of [agent, server]) socket.on("error", () => undefined);
    agent.pipe(server).pipe(agent);
    links.push([agent, server]);
  });
  await new Promise((resolve) => listener.listen(0, "127.0.0.1", resolve));
  const cut = () =>
    links
      .splice(0)
      .flat()
      .map((socket) => socket.destroy());
  return {
    address: `127.0.0.1:${listener.address().port}`,
    loseResponses: () => links.map(([agent, server]) => server.unpipe(agent)),
    /** Resolves when the agent has sent this text. */
    loseRequests: async (text: string) =>
      new Promise((resolve) => {
        for (const [agent, server] of links)
          agent
            .unpipe(server)
            .on("data", (bytes) => bytes.includes(text) && resolve(undefined))
            .resume();
      }),
    cut,
    [Symbol.dispose]: () => void listener.close(),
  };
}

async function start() {
  const { leader, peers, token } = await startCluster({ "acl.enabled": true }, 1);
  const admin = async (request, body?) => (await leader.call(request, body, { "x-konsul-token": token })).body;
  const { login } = await addLoginMethod(admin, { bind_type: "service", bind_name: "web" });
  const proxy = await startProxy(peers[0]);
  const accessors = async () => (await admin("GET /acl/tokens?login=true")).tokens.map((one) => one.accessor_id);
  return { proxy, login, accessors, machine: await startMachine([proxy.address]) };
}

/** An agent waits only 3 s for its next server. If the process stalls for longer, the outcome is unknown: start over. */
async function untilKnown(scenario: (parts: Awaited<ReturnType<typeof start>>) => Promise<any>) {
  const attempt = async () => {
    await stopAgents();
    const parts = await start();
    using _ = parts.proxy;
    return { ...(await scenario(parts)), left: await parts.accessors() };
  };
  return until("the outcome is known", attempt, { is: ({ status }) => status < 500 });
}

test.each(["/acl/login", "/v1/acl/login"])(
  "a client agent repeats a %s whose response is lost, and one token is left",
  async (path) => {
    const { status, body, left } = await untilKnown(async ({ proxy, login, accessors, machine }) => {
      const inConsul = { AuthMethod: login.auth_method, BearerToken: login.bearer_token };
      proxy.loseResponses();
      const responding = machine.call(`POST ${path}`, path.startsWith("/v1") ? inConsul : login);
      await until("the server has created a token", async () => (await accessors()).length);
      proxy.cut();
      return responding;
    });
    expect([status, left]).toEqual([200, [body.accessor_id ?? body.AccessorID]]);
  },
);

test.each(["/acl/logout", "/v1/acl/logout"])("a client agent repeats a %s that is lost", async (path) => {
  const { status, left } = await untilKnown(async ({ proxy, login, machine }) => {
    const { secret } = (await machine.call("POST /acl/login", login)).body;
    const lost = proxy.loseRequests(path);
    const responding = machine.call(`POST ${path}`, undefined, { authorization: `Bearer ${secret}` });
    await Promise.race([lost, responding]);
    proxy.cut();
    return responding;
  });
  expect([status, left]).toEqual([200, []]);
});
