import { expect, test } from "bun:test";
import { applyReload, loadConfig, setOwnAddress } from "../config/index.ts";
import { parseHostPort } from "../transport/index.ts";
import { JoinAddresses } from "./join-addresses.ts";
import { findOwnAddress, untilOwnAddress } from "./own-address.ts";

const NAMES = {
  a: ["10.0.1.10"],
  b: ["10.0.1.11"],
  all: ["10.0.1.11", "10.0.1.10"],
  both: ["fd00::10", "10.0.1.10"],
  debian: ["127.0.1.1"],
  localhost: ["127.0.0.1"],
};
const ROUTES = { "10.0.1.": "10.0.1.10", "172.17.": "172.17.0.1", "127.": "127.0.0.1", "fd00:": "fd00::10" };
const NETWORK = {
  addresses: () => ["127.0.0.1", "::1", "10.0.1.10", "172.17.0.1", "fd00::10", "fe80::1"],
  resolve: async (name) => NAMES[name] ?? Promise.reject(new Error("ENOTFOUND")),
  sourceFor: async (ip) => Object.entries(ROUTES).find(([prefix]) => ip.startsWith(prefix))?.[1],
};

async function find(joins, { bind = "0.0.0.0:7000", network = NETWORK, ...more } = {}) {
  const joinAddresses = joins.split(" ").flatMap((one) => (one === "" ? [] : /:\d+$/.test(one) ? one : `${one}:7000`));
  const search = { bind: parseHostPort(bind), joinAddresses, knownPeers: [], isPatient: true, ...more };
  const found = await findOwnAddress(search, network);
  return found.address ?? `${found.kind}: ${found.why}`;
}

test.each([
  ["a specific bind address comes first", "a b", { bind: "172.17.0.1:7001" }, "172.17.0.1:7001"],
  ["a listed address", "10.0.1.11 172.17.0.1", {}, "172.17.0.1:7000"],
  ["a listed IPv6 address in any form", "[fd00::11] [fd00:0::10]", { bind: "[::]:7000" }, "[fd00:0::10]:7000"],
  ["a name stays, although another does not resolve", "gone b a", {}, "a:7000"],
  ["a name with both versions stays", "both b", { bind: "[::]:7000" }, "both:7000"],
  ["a name of several hosts gives the address", "all", {}, "10.0.1.10:7000"],
  ["so does a shared name that has only this host so far", "a", { isNameShared: true }, "10.0.1.10:7000"],
  ["a name and its address are one", "a 10.0.1.10 all", {}, "a:7000"],
  ["Debian's own host name stays", "debian b", {}, "debian:7000"],
  ["Debian's name on another port gives no loopback route", "debian:7001 b", {}, "10.0.1.10:7000"],
  ["a loopback address is not for other hosts", "localhost 127.0.0.1 b", {}, "10.0.1.10:7000"],
  ["servers on one host differ by port", "127.0.0.1:7001 127.0.0.1:7000", {}, "127.0.0.1:7000"],
  ["an unlisted server takes the route", "b 10.0.1.12 192.0.2.1", {}, "10.0.1.10:7000"],
  ["an unresolved name may be its own", "gone b", {}, "not-yet: cannot resolve gone: ENOTFOUND"],
  ["or that of a lost server", "gone b", { isPatient: false }, "10.0.1.10:7000"],
  ["a member starts without DNS", "gone", { isPatient: false, knownPeers: ["10.0.1.11:7000"] }, "10.0.1.10:7000"],
  [
    "an unresolved SRV name is no empty list",
    "",
    { isPending: true, isPatient: false },
    "not-yet: the join addresses are not resolved yet",
  ],
  ["no route", "192.0.2.1", {}, "not-yet: there is no route to 192.0.2.1:7000"],
  ["two listed", "a 172.17.0.1", {}, "ambiguous: the join addresses of this host give a and 172.17.0.1"],
  ["two routes", "b 172.17.0.2", {}, "ambiguous: the routes to the other servers give 10.0.1.10 and 172.17.0.1"],
  ["two interfaces", "", {}, "ambiguous: the network interfaces give 10.0.1.10 and 172.17.0.1"],
  ["one interface", "", { network: { ...NETWORK, addresses: () => ["127.0.0.1", "10.0.1.10"] } }, "10.0.1.10:7000"],
])("own address: %s", async (_, joins, more, wanted) => {
  expect(await find(joins, more)).toBe(wanted);
});

function load(raft) {
  const text = `raft: {bind_addr: "0.0.0.0:7000", join_tokens: [x], ${raft}}`;
  return loadConfig({ flags: new Map(), environment: {}, file: { name: "k.yaml", text } });
}

test("a server waits for its address, says why once, and does not wait for a lost name for ever", async () => {
  let now = 0;
  const clock = {
    now: () => now,
    at: (at, task) => {
      now = at;
      queueMicrotask(task);
    },
  };
  const warnings = [];
  const logger = { info: () => undefined, warn: (_, { why }) => warnings.push(why) };
  const resolve = async (name) => (now < 30_000 ? Promise.reject(new Error("no DNS")) : NETWORK.resolve(name));
  const config = load("advertise_addr: auto, join_addresses: ['gone:7000', 'b:7000']").value;
  const joins = new JoinAddresses({ config, clock, logger });
  const found = await untilOwnAddress({ config, clock, logger, joins }, { ...NETWORK, resolve });
  expect(found.value).toBe("10.0.1.10:7000");
  expect(warnings).toEqual(["cannot resolve gone: no DNS; cannot resolve b: no DNS", "cannot resolve gone: ENOTFOUND"]);
});

test("a reload reports the address only if the setting has changed", () => {
  const withAddress = (address) => load(`advertise_addr: ${address}, join_addresses: ['b:7000']`).value;
  const running = withAddress("auto");
  setOwnAddress(running, "10.0.1.10:7000");
  expect(applyReload(running, withAddress("auto")).waiting).toEqual([]);
  expect(applyReload(running, withAddress("a:7000")).waiting).toEqual(["raft.advertise_addr"]);
  expect(applyReload(withAddress("a:7000"), withAddress("auto")).waiting).toEqual(["raft.advertise_addr"]);
});

test("with auto, bootstrap_expect must be more than half of the join addresses", () => {
  const isValid = (count, expected) => {
    const joins = Array.from({ length: count }, (_, at) => `10.0.1.${at}`).join(",");
    return load(`advertise_addr: auto, bootstrap_expect: ${expected}, join_addresses: [${joins}]`).ok;
  };
  expect([isValid(1, 1), isValid(3, 3), isValid(3, 2), isValid(5, 3)]).toEqual([true, true, true, true]);
  expect([isValid(2, 1), isValid(6, 3), isValid(3, 5)]).toEqual([false, false, false]);
});

test("a second server with the file of a one-server cluster is told of set-servers.sh", () => {
  const { error } = load(`advertise_addr: "10.0.1.11:7000", bootstrap_expect: 1, join_addresses: ["10.0.1.10:7000"]`);
  expect(error).toMatchObject([{ message: expect.stringContaining("set-servers.sh") }]);
});

test("a list of names may include this server, but a list of other IP addresses does not", () => {
  const isValid = (expected, hosts) => {
    const joins = JSON.stringify(hosts.split(",").map((host) => `${host}:7000`));
    return load(`advertise_addr: "10.0.1.9:7000", bootstrap_expect: ${expected}, join_addresses: ${joins}`).ok;
  };
  expect([isValid(2, "a,b,c"), isValid(3, "a,b,c,d,e")]).toEqual([true, true]);
  // The name may resolve to every server that has this file.
  expect(isValid(1, "a")).toBe(false);
  expect([isValid(2, "a,b,c,d"), isValid(2, "10.0.1.1,10.0.1.2,10.0.1.3")]).toEqual([false, false]);
});
