import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { requires } from "../../requires.ts";
import { cleanUp, launchAgent, startAgent, temporaryFolder, tracked } from "../agent-process.ts";
import { freePorts } from "../free-ports.ts";
import { startThreeNodes } from "../three-nodes.ts";
import { until } from "../../until.ts";

let dnsPorts: readonly number[] = [];
let cluster: Awaited<ReturnType<typeof startThreeNodes>>;

/** Repeats after an unknown outcome, as the same registration twice makes one instance. */
async function register(instance: object): Promise<void> {
  const body = JSON.stringify(instance);
  await until(
    "the service is registered",
    async () => (await fetch(`${cluster.followers[0].url}/register`, { method: "PUT", body })).ok,
  );
}

/** Lines of `dig +short`, sorted. */
async function dig(port: number, ...words: readonly string[]): Promise<readonly string[]> {
  const child = Bun.spawn(["dig", "@127.0.0.1", "-p", String(port), "+short", "+tries=1", "+time=2", ...words], {
    stdout: "pipe",
  });
  const lines = (await new Response(child.stdout).text())
    .split("\n")
    .filter((line) => line !== "" && !line.startsWith(";"));
  return lines.toSorted();
}

beforeAll(async () => {
  dnsPorts = freePorts(3);
  cluster = await startThreeNodes((at) => [`--dns-port=${dnsPorts[at]}`, "--follower-writes=forward"]);
  await register({ name: "web", id: "1", address: "127.0.0.11", port: 8081, tags: ["v2"] });
  await register({ name: "web", id: "2", address: "127.0.0.12", port: 8082 });
  for (const port of dnsPorts)
    await until("DNS has both instances", async () => (await dig(port, "web.service.consul")).length === 2);
});

afterAll(cleanUp);

describe.if(requires("dig"))("dig", () => {
  test("finds instances over UDP and TCP, by name, tag and RFC 2782 name, on every server", async () => {
    for (const port of dnsPorts) {
      const both = ["127.0.0.11", "127.0.0.12"];
      expect(await dig(port, "web.service.consul")).toEqual(both);
      expect(await dig(port, "+tcp", "WEB.service.dc1.consul")).toEqual(both);
      expect(await dig(port, "v2.web.service.konsul")).toEqual(["127.0.0.11"]);
      expect(await dig(port, "_web._tcp.service.consul", "SRV")).toEqual([
        "1 1 8081 7f00000b.addr.dc1.consul.",
        "1 1 8082 7f00000c.addr.dc1.consul.",
      ]);
      expect(await dig(port, "-x", "127.0.0.11")).toEqual(["web.service.dc1.consul."]);
    }
  });

  test("gets a large service whole, by TCP where UDP has no room", async () => {
    const instances = Array.from({ length: 150 }, (_, at) => ({
      name: "many",
      id: String(at),
      address: `127.1.0.${at + 1}`,
      port: 80,
    }));
    for (const instance of instances) await register(instance);
    await until(
      "DNS has all instances",
      async () => (await dig(dnsPorts[0] ?? 0, "+tcp", "many.service.consul")).length === 150,
    );
    expect(await dig(dnsPorts[0] ?? 0, "+noedns", "many.service.consul")).toHaveLength(150);
  });
});

describe.if(requires("dnsmasq", "dig"))("dnsmasq", () => {
  test("hands names below consul to an agent, as docs/reference/dns.md says", async () => {
    const [port = 0] = freePorts(1);
    const words = [
      "--keep-in-foreground",
      "--no-resolv",
      "--no-hosts",
      "--conf-file=/dev/null",
      "--listen-address=127.0.0.1",
      "--bind-interfaces",
    ];
    tracked(
      Bun.spawn(["dnsmasq", ...words, `--port=${port}`, `--server=/consul/127.0.0.1#${dnsPorts[0]}`], {
        stderr: "ignore",
      }),
    );
    await until("dnsmasq has both instances", async () => (await dig(port, "web.service.consul")).length === 2);
    expect(await dig(port, "none.service.consul")).toEqual([]);
  });
});

describe.if(requires("unbound", "dig"))("unbound", () => {
  test("asks for the parts of a name from its end, and still finds the service", async () => {
    const [port = 0] = freePorts(1);
    const file = join(temporaryFolder(), "unbound.conf");
    const settings = `server:
  interface: 127.0.0.1
  port: ${port}
  username: ""
  chroot: ""
  pidfile: ""
  use-syslog: no
  do-not-query-localhost: no
  qname-minimisation: yes
  domain-insecure: "consul"
  local-zone: "consul" nodefault
remote-control:
  control-enable: no
forward-zone:
  name: "consul"
  forward-addr: 127.0.0.1@${dnsPorts[1]}
`;
    writeFileSync(file, settings);
    tracked(Bun.spawn(["unbound", "-d", "-c", file], { stderr: "ignore" }));
    await until("unbound has the instance", async () => (await dig(port, "v2.web.service.dc1.consul")).length === 1);
    expect(await dig(port, "_web._tcp.service.consul", "SRV")).toHaveLength(2);
  });
});

describe.if(requires("haproxy"))("HAProxy", () => {
  test("sends requests to the instances that SRV records name, and follows a change", async () => {
    const [port = 0] = freePorts(1);
    using one = Bun.serve({ hostname: "127.0.0.21", port: 0, fetch: () => new Response("one") });
    using two = Bun.serve({ hostname: "127.0.0.22", port: 0, fetch: () => new Response("two") });
    await register({ name: "shop", address: "127.0.0.21", port: one.port });
    const file = join(temporaryFolder(), "haproxy.cfg");
    const settings = `defaults
  mode http
  timeout connect 2s
  timeout client 5s
  timeout server 5s
resolvers konsul
${dnsPorts.map((at, number) => `  nameserver n${number} 127.0.0.1:${at}`).join("\n")}
  accepted_payload_size 1232
  hold valid 200ms
  hold obsolete 200ms
  timeout resolve 200ms
frontend all
  bind 127.0.0.1:${port}
  default_backend shop
backend shop
  server-template shop 5 _shop._tcp.service.consul resolvers konsul resolve-prefer ipv4 init-addr none
`;
    writeFileSync(file, settings);
    tracked(Bun.spawn(["haproxy", "-db", "-f", file], { stderr: "ignore", stdout: "ignore" }));
    const ask = async (): Promise<string> =>
      (await fetch(`http://127.0.0.1:${port}/`).catch(() => undefined))?.text() ?? "";
    await until("HAProxy uses the first instance", async () => (await ask()) === "one");
    await register({ name: "shop", id: "shop", address: "127.0.0.22", port: two.port });
    await until("HAProxy uses the second instance", async () => (await ask()) === "two");
  });
});

describe.if(requires("dig"))("the death of nodes", () => {
  test("stops no answer: not without a leader, and not without any other node", async () => {
    await Promise.all(cluster.followers.map(async (node) => node.end("SIGKILL")));
    const left = cluster.nodes.indexOf(cluster.leader);
    await until(
      "the survivors respond",
      async () =>
        ((await (await fetch(`${cluster.leader.url}/health/ready`)).json()) as { ready?: boolean }).ready !== true,
    );
    expect(await dig(dnsPorts[left] ?? 0, "web.service.consul")).toEqual(["127.0.0.11", "127.0.0.12"]);
  });
});

test("a port that is taken ends the agent if the settings name it, and only DNS if not", async () => {
  const [port = 0] = freePorts(1);
  using taken = Bun.listen({ hostname: "127.0.0.1", port, socket: { data: () => undefined } });
  const refused = launchAgent(["--dev", "--port=0", `--dns-port=${taken.port}`]);
  expect(await refused.child.exited).toBe(1);
  expect(refused.log()).toContain(`on port ${port}`);
  const first = await startAgent(["--dev"]);
  const second = await startAgent(["--dev"]);
  await until("both agents log about DNS", async () => /DNS/.test(first.log()) && /DNS/.test(second.log()));
  expect([first, second].some((agent) => agent.log().includes("goes on without DNS"))).toBe(true);
});
