// Equal queries over UDP, which the response cache sees, reach every healthy instance.
import { describe, expect, test } from "bun:test";
import { createWorld, row } from "./world.ts";

const THREE = [1, 2, 3];
/** For each service: the address of instance `at`, and that of its node. The fourth instance is critical. */
const SERVICES = {
  ips: (at) => [`10.3.0.${at}`, "10.4.0.1"],
  hosts: (at) => [`h${at}.example.test`, "10.4.0.1"],
  nodes: (at) => ["", `h${at}.example.test`],
};

function worldOf(options) {
  const all = Object.entries(SERVICES).flatMap(([service, addressesOf]) =>
    [...THREE, 4].map((at) => [service, `${service}-${at}`, ...addressesOf(at), at === 4 ? "critical" : "passing"]),
  );
  const world = createWorld(
    all.map(([service, node, Address, ofNode, status]) => row(service, node, ofNode, { Address, status })),
    options,
  );
  for (const [service, node, address, ofNode, status] of all)
    world.register(service, node, ofNode, { address, status });
  for (const service of Object.keys(SERVICES)) world.setQuery(service, { service });
  return world;
}

async function answersOf(resolver, name: string, type: string) {
  const answers = new Set<string>();
  for (let count = 0; count < 100; count += 1) answers.add(await resolver.ask(`${name}.consul`, type));
  return [...answers].toSorted();
}

describe.each(["server", "client"])("at a %s", (role) => {
  const FORMS = ["service", "query", "service.east"];

  test.each(FORMS.flatMap((form) => Object.keys(SERVICES).map((service) => `${service}.${form}`)))(
    "with a limit of one record, %s names each healthy instance",
    async (name) => {
      const world = worldOf({ recordLimits: { addressesMax: 1, srvRecordsMax: 1 } });
      const wanted = THREE.map((at) => `NOERROR ${name.startsWith("ips") ? `10.3.0.${at}` : `h${at}.example.test`}`);
      expect(await answersOf(world[role], name, "A")).toEqual(wanted);
      expect(await answersOf(world[role], name, "SRV")).toHaveLength(3);
    },
  );

  test("a single instance that is an alias of a service still spreads", async () => {
    const world = worldOf({ recordLimits: { addressesMax: 1, srvRecordsMax: 0 } });
    world.register("alias", "one", "10.4.0.1", { address: "ips.service.consul" });
    expect(await answersOf(world[role], "alias.service", "A")).toHaveLength(3);
    const additionals = new Set<string>();
    for (let count = 0; count < 100; count += 1)
      additionals.add((await world[role].message("alias.service.consul", "SRV")).additionals[0].data);
    expect(additionals.size).toBe(3);
  });

  test.each(FORMS)("the form for SRV has no CNAME: _hosts._tcp.%s", async (form) => {
    const world = worldOf({});
    expect(await world[role].ask(`_hosts._tcp.${form}.consul`)).toBe("NOERROR");
    expect((await world[role].message(`_hosts._tcp.${form}.consul`, "SRV")).answers).toHaveLength(3);
  });

  test.each(["dual.service", "dual.query", "dual.service.east", "n1.node.east"])(
    "%s has its lan_ipv6",
    async (name) => {
      const remote = row("dual", "n1", "10.2.0.1");
      remote.Node.TaggedAddresses = { lan_ipv6: "fd00::1" };
      const world = createWorld([remote, row("dual", "n2", "10.2.0.2")]);
      const taggedAddresses = [{ kind: "lan_ipv6", address: "fd00::1", port: 80 }];
      world.register("dual", "n0", "10.4.0.1");
      world.register("dual", "n1", "10.4.0.1", { address: "10.2.0.1", taggedAddresses });
      world.setQuery("dual", { service: "dual" });
      expect(await world[role].ask(`${name}.consul`, "AAAA")).toBe("NOERROR fd00::1");
      expect(await world[role].ask(`${name}.consul`, "A")).toContain("10.2.0.1");
    },
  );
});

test("above the rate limit, a response is empty, truncated and authoritative, as glibc needs it to use TCP", async () => {
  const { server } = createWorld([], { answersPerAddress: 1 });
  const responses = [];
  for (let count = 0; count < 10; count += 1) responses.push(await server.message("db.service.consul"));
  expect(responses.at(-1)).toMatchObject({ answers: [], flag_tc: true, flag_aa: true });
});
