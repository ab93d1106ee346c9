import { expect, test } from "bun:test";
import { err, format, ok } from "../../src/base/index.ts";
import { createManualClock } from "../../src/node/testing/manual-clock.ts";
import { join } from "../../src/cluster/join.ts";
import { JoinNames } from "../../src/cluster/join-names.ts";
import { joinStateFormat } from "../../src/cluster/join-wire.ts";
import { memberOf } from "../../src/transport/testing/peers.ts";

const INCARNATION = "1".repeat(16);
const EMPTY = {
  standing: "pristine",
  clusterId: "",
  expect: 3,
  formation: "",
  leaderAddress: "",
  isBootstrapping: false,
  isProposer: false,
  isNonVoter: false,
};

/** The server `a` at `a:1` asks one name. `responders` has the ID of the server at each live address. */
function setUp(records, responders) {
  const clock = createManualClock();
  const network = { resolution: ok(records), responders };
  const ask = (address, _, done) => {
    const id = network.responders[address];
    if (id === undefined) return done({ kind: "not-sent", reason: "down" });
    return done({ kind: "answer", body: format.encode(joinStateFormat, { ...EMPTY, key: `${id}~${INCARNATION}` }) });
  };
  const self = { id: "a", incarnation: INCARNATION, address: "a:1" };
  const names = new JoinNames({ clock, calls: { ask }, self, resolve: async () => network.resolution });
  return { clock, network, find: async () => (await names.ask(["name:1"]))[0] };
}

test("a name of several servers stays one through silence and a failed lookup", async () => {
  const records = ["a:1", "b:1", "c:1"];
  const { network, find } = setUp(records, { "b:1": "b" });
  expect((await find()).servers).toEqual(records);
  network.responders = {};
  expect((await find()).servers).toEqual(records);
  network.resolution = err("unknown");
  expect([...(await find()).silent.keys()]).toEqual(["name:1", "b:1", "c:1"]);
});

test("the larger family counts", async () => {
  const { find } = setUp(["[a]:1", "[b]:1", "a:1", "b:1", "c:1"], { "[a]:1": "a", "[b]:1": "b", "b:1": "b" });
  expect((await find()).servers).toEqual(["a:1", "b:1", "c:1"]);
});

test("a server behind proxies that route by name responds", async () => {
  const { responses, silent } = await setUp(["proxy:1", "[proxy]:1"], { "name:1": "b" }).find();
  expect([responses.map(({ address }) => address), silent.size]).toEqual([["name:1"], 0]);
});

test("a lookup that hangs counts as silence", async () => {
  const { clock, network, find } = setUp([], {});
  network.resolution = Promise.withResolvers().promise;
  const finding = find();
  clock.advance(60_000);
  expect([...(await finding).silent]).toEqual([["name:1", "DNS does not respond"]]);
});

test("a server asks every join name for admission before any single address, which may be silent", async () => {
  const asked = [];
  const ask = (address, _, done) => {
    asked.push(address);
    done({ kind: "not-sent", reason: "down" });
  };
  const clock = { ...createManualClock(), at: (_, task) => (setImmediate(() => task()), { cancel: () => undefined }) };
  const options = {
    clock,
    calls: { ask },
    self: memberOf({ key: `a~${INCARNATION}`, transport: { port: 1 } }),
    formerCluster: "",
    joinAddresses: () => ["b:1", "c:1"],
    resolve: async (address) => ok(address.includes(".") ? [address] : [`6.${address}`, `4.${address}`]),
    random: () => 0,
    note: () => undefined,
  };
  await join(options, 1);
  expect(asked).toEqual(["b:1", "c:1", "6.b:1", "4.b:1", "6.c:1", "4.c:1"]);
});
