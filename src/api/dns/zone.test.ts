import { describe, expect, test } from "bun:test";
import { createPrng } from "../../base/index.ts";
import {
  checkDefinition,
  createKonsulFsm,
  encodeCommand,
  pairsOf,
  type KonsulFsm,
  type RegistryRegister,
  OutputGate,
} from "../../fsm/index.ts";
import { RCODE, TYPE, type ResourceRecord } from "./record-types.ts";
import { Zone, type ZoneOptions } from "./zone.ts";

type Instance = NonNullable<RegistryRegister["service"]>;

interface Given {
  readonly node: string;
  readonly nodeAddress?: string;
  readonly kind?: RegistryRegister["node"]["kind"];
  readonly meta?: Readonly<Record<string, string>>;
  readonly service?: Partial<Instance>;
  readonly status?: "passing" | "warning" | "critical";
}

function register(fsm: KonsulFsm, { node, nodeAddress = "10.0.0.1", kind, meta, service, status }: Given): void {
  const id = service?.id ?? service?.service ?? "";
  const common = { notes: "", type: "", extra: "", output: "" };
  const data = encodeCommand({
    kind: "registry-register",
    node: {
      name: node,
      id: "",
      address: nodeAddress,
      taggedAddresses: [],
      meta: pairsOf(meta ?? {}),
      kind: kind ?? "registered",
      extra: "",
    },
    skipNodeUpdate: false,
    ...(service === undefined ? {} : { service: { ...INSTANCE, id, ...service } }),
    checks:
      status === undefined
        ? []
        : [
            {
              ...common,
              id: `check-${id}`,
              name: "up",
              serviceId: id,
              definition: checkDefinition({}),
              runner: "nobody",
              status,
            },
          ],
    replaceChecks: false,
    keepStatus: false,
  });
  fsm.apply({ kind: "command", index: fsm.appliedIndex + 1, time: 0, data });
}

const INSTANCE: Instance = {
  id: "",
  service: "web",
  address: "",
  port: 80,
  tags: [],
  meta: [],
  taggedAddresses: [],
  weights: { passing: 1, warning: 1 },
  enableTagOverride: false,
  deregisterAfterMs: 0,
  origin: "catalog",
  extra: "",
};

function zoneOf(fsm: KonsulFsm, options: Partial<ZoneOptions> = {}): Zone {
  const prng = createPrng(5);
  return new Zone({
    registry: fsm.registry,
    domains: [["consul"], ["konsul"]],
    datacenter: () => "dc1",
    ttlOf: () => 0,
    isReadable: () => true,
    onlyPassing: false,
    lookups: { mayBeLinked: () => false },
    mayReadInstance: () => true,
    mayReadNode: () => true,
    gate: () => OutputGate.OPEN,
    recordLimits: { addressesMax: 0, srvRecordsMax: 0 },
    wallMs: () => 5000,
    random: () => prng.next() / 2 ** 32,
    ...options,
  });
}

const ASKED = { id: 1, isRecursionDesired: true, isCheckingDisabled: false };

/** The answer in the form of `dig`: outcome, then the records, sorted. */
function ask(zone: Zone, name: string, type: number = TYPE.a): readonly string[] {
  const answer = zone.answer({ ...ASKED, name: name.split("."), type, class: 1 });
  if (answer === "elsewhere") return ["elsewhere"];
  const outcome = Object.entries(RCODE).find(([, code]) => code === answer.rcode)?.[0] ?? "";
  return [outcome, ...[...answer.answers].map(textOf).toSorted()];
}

function textOf(record: ResourceRecord): string {
  if ("address" in record) return record.address.join(".");
  if ("texts" in record) return record.texts.join("");
  if ("serial" in record) return `${record.server.join(".")} ${record.serial}`;
  return `${"weight" in record ? `${record.weight} ${record.port} ` : ""}${record.target.join(".")}`;
}

describe("names of services", () => {
  const fsm = createKonsulFsm();
  register(fsm, { node: "n1", service: { id: "web1", tags: ["V2", "a.b"], port: 8080 } });
  register(fsm, { node: "n2", nodeAddress: "10.0.0.2", service: { id: "web2", address: "10.9.0.2", port: 81 } });
  register(fsm, { node: "n2", nodeAddress: "10.0.0.2", service: { id: "web3" }, status: "critical" });
  register(fsm, { node: "n3", service: { service: "six", address: "fd00::5" } });
  register(fsm, { node: "n3", service: { service: "far", address: "db.example.com" } });
  register(fsm, { node: "n3", service: { service: "down" }, status: "critical" });
  const zone = zoneOf(fsm);

  test.each([
    ["web.service.consul", ["noError", "10.0.0.1", "10.9.0.2"]],
    ["WEB.Service.KONSUL", ["noError", "10.0.0.1", "10.9.0.2"]],
    ["web.service.dc1.consul", ["noError", "10.0.0.1", "10.9.0.2"]],
    ["web.service.dc1.dc.consul", ["noError", "10.0.0.1", "10.9.0.2"]],
    ["v2.web.service.consul", ["noError", "10.0.0.1"]],
    ["a.b.web.service.consul", ["noError", "10.0.0.1"]],
    ["_web._v2.service.consul", ["noError", "10.0.0.1"]],
    ["_web._tcp.consul", ["noError", "10.0.0.1", "10.9.0.2"]],
    ["far.service.consul", ["noError", "db.example.com"]],
    ["0a000005.addr.consul", ["noError", "10.0.0.5"]],
  ])("%s has addresses", (name, wanted) => expect(ask(zone, name)).toEqual(wanted));

  test.each([
    "none.service.consul",
    "v9.web.service.consul",
    "web.service.dc2.consul",
    "down.service.consul",
    "web.elsewhere.consul",
  ])("%s does not exist", (name) => expect(ask(zone, name)).toEqual(["noSuchName"]));

  test.each([
    // Questions of a resolver on its way to a name below.
    "consul",
    "service.consul",
    "dc1.consul",
    "_tcp.service.consul",
    "b.web.service.consul",
    // An IPv6 service has no IPv4 address, and still exists.
    "six.service.consul",
  ])("%s exists without an address", (name) => expect(ask(zone, name)).toEqual(["noError"]));

  test("SRV records name targets whose addresses come along", () => {
    expect(ask(zone, "web.service.consul", TYPE.srv)).toEqual([
      "noError",
      "1 8080 n1.node.dc1.consul",
      "1 81 0a090002.addr.dc1.consul",
    ]);
    const answer = zone.answer({
      ...ASKED,
      name: ["web", "service", "consul"],
      type: TYPE.srv,
      class: 1,
    });
    if (answer === "elsewhere") throw new Error("This zone knows the name");
    expect([...answer.answers]).toHaveLength(2);
    expect([...answer.additional].map(textOf).toSorted()).toEqual(["10.0.0.1", "10.9.0.2"]);
  });

  test("a change of the service shows at once", () => {
    register(fsm, { node: "n4", service: { service: "new", address: "10.1.1.1" }, status: "passing" });
    expect(ask(zone, "new.service.consul")).toEqual(["noError", "10.1.1.1"]);
    register(fsm, { node: "n4", service: { service: "new", address: "10.1.1.1" }, status: "critical" });
    expect(ask(zone, "new.service.consul")).toEqual(["noSuchName"]);
  });

  test("a service that the client may not read does not exist", () => {
    const guarded = zoneOf(fsm, { mayReadInstance: (name) => name !== "web" });
    expect(ask(guarded, "web.service.consul")).toEqual(["noSuchName"]);
  });

  test("the order of instances changes", () => {
    const first = new Set(
      Array.from({ length: 50 }, () => {
        const answer = zone.answer({
          ...ASKED,
          name: ["web", "service", "consul"],
          type: TYPE.a,
          class: 1,
        });
        return answer === "elsewhere"
          ? ""
          : textOf([...answer.answers][0] ?? { type: TYPE.txt, texts: [], name: [], ttlSeconds: 0 });
      }),
    );
    expect([...first].toSorted()).toEqual(["10.0.0.1", "10.9.0.2"]);
  });
});

describe("names that stand for others", () => {
  const fsm = createKonsulFsm();
  register(fsm, { node: "n1", service: { service: "real", address: "10.0.0.9" } });
  register(fsm, { node: "n1", service: { service: "alias", address: "second.service.consul" } });
  register(fsm, { node: "n1", service: { service: "second", address: "real.service.consul" } });
  register(fsm, { node: "n1", service: { service: "self", address: "Self.service.consul" } });
  register(fsm, { node: "n1", service: { service: "round", address: "trip.service.consul" } });
  register(fsm, { node: "n1", service: { service: "trip", address: "round.service.consul" } });
  register(fsm, { node: "n1", service: { service: "lost", address: "none.service.consul" } });
  register(fsm, { node: "n2", nodeAddress: "real.service.consul" });
  const zone = zoneOf(fsm);

  test.each([
    ["alias.service.consul", ["noError", "10.0.0.9", "real.service.consul", "second.service.consul"]],
    ["n2.node.consul", ["noError", "10.0.0.9", "real.service.consul"]],
    ["self.service.consul", ["noError", "10.0.0.1", "n1.node.dc1.consul"]],
    ["lost.service.consul", ["noSuchName", "none.service.consul"]],
  ])("%s has the addresses behind it", (name, wanted) => expect(ask(zone, name)).toEqual(wanted));

  test("a circle of names ends", () => expect(ask(zone, "round.service.consul")[0]).toBe("serverFailure"));

  test("an SRV record brings the addresses, too", () => {
    const answer = zone.answer({ ...ASKED, name: ["second", "service", "consul"], type: TYPE.srv, class: 1 });
    if (answer === "elsewhere") throw new Error("This zone knows the name");
    expect([...answer.answers].map(textOf)).toEqual(["1 80 real.service.consul"]);
    expect([...answer.additional].map(textOf)).toEqual(["10.0.0.9"]);
  });
});

describe("names with dots", () => {
  const fsm = createKonsulFsm();
  register(fsm, { node: "n1", service: { service: "api.v2", address: "10.0.0.2", tags: ["blue.eu"] } });
  register(fsm, { node: "n1", service: { service: "v2", address: "10.0.0.3", tags: ["old"] } });
  const zone = zoneOf(fsm);

  test.each([
    ["api.v2.service.consul", ["noError", "10.0.0.2"]],
    ["blue.eu.api.v2.service.consul", ["noError", "10.0.0.2"]],
    ["_api.v2._tcp.service.consul", ["noError", "10.0.0.2"]],
    ["_api.v2._tcp.consul", ["noError", "10.0.0.2"]],
    ["old.v2.service.consul", ["noError", "10.0.0.3"]],
    ["eu.api.v2.service.consul", ["noError"]],
    ["new.v2.service.consul", ["noSuchName"]],
  ])("%s", (name, wanted) => expect(ask(zone, name)).toEqual(wanted));

  test("what lies between exists as long as there is something below it", () => {
    register(fsm, { node: "n1", service: { service: "a.b.c", address: "10.0.0.4" } });
    expect(ask(zone, "b.c.service.consul")).toEqual(["noError"]);
    register(fsm, { node: "n1", service: { service: "a.b.c", address: "10.0.0.4" }, status: "critical" });
    expect(ask(zone, "b.c.service.consul")).toEqual(["noSuchName"]);
  });
});

describe("a service with 5,000 instances", () => {
  const fsm = createKonsulFsm();
  for (let at = 0; at < 5000; at += 1)
    register(fsm, { node: "n1", service: { id: `i${at}`, service: "many", address: `10.1.${at >> 8}.${at & 255}` } });
  let looked = 0;
  const mayReadInstance = (): boolean => {
    looked += 1;
    return true;
  };
  const zone = zoneOf(fsm, { mayReadInstance });
  const few = (type: number): number => {
    const answer = zone.answer({ ...ASKED, name: ["many", "service", "consul"], type, class: 1 });
    if (answer === "elsewhere") throw new Error("This zone knows the name");
    let count = 0;
    for (const _ of answer.answers) if ((count += 1) === 20) break;
    return count;
  };

  test("costs as many looks as records are read, also behind a change", () => {
    for (const type of [TYPE.a, TYPE.srv]) {
      looked = 0;
      expect(few(type)).toBe(20);
      expect(looked).toBeLessThan(30);
    }
    let reads = 0;
    const instancesOf = fsm.registry.instancesOf.bind(fsm.registry);
    Object.assign(fsm.registry, {
      instancesOf: (name: string) => {
        reads += 1;
        return instancesOf(name);
      },
    });
    register(fsm, { node: "n9", nodeAddress: "10.2.0.1", service: { id: "new", service: "many" }, status: "passing" });
    expect(few(TYPE.a)).toBe(20);
    expect(reads).toBe(0);
  });
});

describe("names of nodes and addresses", () => {
  const fsm = createKonsulFsm();
  register(fsm, { node: "db.example", nodeAddress: "10.0.0.3", meta: { rack: "a", "rfc1035-info": "plain" } });
  register(fsm, {
    node: "server-1",
    nodeAddress: "10.0.0.4",
    kind: "server",
    service: { service: "consul", origin: "server" },
  });
  register(fsm, { node: "dead", kind: "server", service: { service: "consul", origin: "server" }, status: "critical" });
  register(fsm, { node: "n5", nodeAddress: "10.0.0.5", service: { service: "web", address: "fd00::9" } });
  const zone = zoneOf(fsm);

  test("a node has its address, and its metadata as texts", () => {
    expect(ask(zone, "db.example.node.consul")).toEqual(["noError", "10.0.0.3"]);
    expect(ask(zone, "db.example.node.dc1.consul", TYPE.txt)).toEqual(["noError", "plain", "rack=a"]);
    expect(ask(zone, "example.node.consul")).toEqual(["noError"]);
    expect(ask(zone, "none.node.consul")).toEqual(["noSuchName"]);
  });

  test("addresses lead back to nodes, then to services", () => {
    expect(ask(zone, "3.0.0.10.in-addr.arpa", TYPE.ptr)).toEqual(["noError", "db.example.node.dc1.consul"]);
    const six = `9.${"0.".repeat(27)}0.0.d.f.ip6.arpa`;
    expect(ask(zone, six, TYPE.ptr)).toEqual(["noError", "web.service.dc1.consul"]);
    expect(ask(zone, "9.9.9.9.in-addr.arpa", TYPE.ptr)).toEqual(["elsewhere"]);
  });

  test("the domain has its healthy servers and a start of authority", () => {
    expect(ask(zone, "consul", TYPE.ns)).toEqual(["noError", "server-1.node.dc1.consul"]);
    expect(ask(zone, "konsul", TYPE.soa)).toEqual(["noError", "ns.konsul 5"]);
    expect(ask(zone, "example.com")).toEqual(["elsewhere"]);
  });
});

describe("dns.prefer_meta", () => {
  const [a, b] = [{ zone: "a" }, { zone: "b" }];
  function zones(options: Partial<ZoneOptions> = {}) {
    const fsm = createKonsulFsm();
    const set = (at: number, more: Partial<Given>): void =>
      register(fsm, { node: `n${at}`, nodeAddress: `10.0.0.${at}`, ...more });
    set(1, { meta: a, service: { id: "1" }, status: "passing" });
    set(2, { meta: b, service: { id: "2", tags: ["v2"] } });
    set(3, { service: { id: "3", tags: ["v2"] } });
    const zone = zoneOf(fsm, { preferredMeta: ["zone", "a"], ...options });
    return { set, addresses: (name = "web") => ask(zone, `${name}.service.consul`).slice(1) };
  }

  test("a service resolves to its healthy instances in the zone, or else to all", () => {
    const { set, addresses } = zones();
    expect(addresses()).toEqual(["10.0.0.1"]);
    expect(addresses("v2.web")).toEqual(["10.0.0.2", "10.0.0.3"]);
    set(1, { meta: a, service: { id: "1" }, status: "critical" });
    expect(addresses()).toEqual(["10.0.0.2", "10.0.0.3"]);
  });

  test("a node that changes its zone takes its instances along", () => {
    const { set, addresses } = zones();
    expect([addresses(), addresses("v2.web")]).toEqual([["10.0.0.1"], ["10.0.0.2", "10.0.0.3"]]);
    set(2, { meta: a });
    expect([addresses(), addresses("v2.web")]).toEqual([["10.0.0.1", "10.0.0.2"], ["10.0.0.2"]]);
    set(1, { meta: b });
    expect(addresses()).toEqual(["10.0.0.2"]);
  });

  test("an instance that the client may not read does not count", () => {
    expect(zones({ mayReadInstance: (_, node) => node !== "n1" }).addresses()).toEqual(["10.0.0.2", "10.0.0.3"]);
  });
});
