import { describe, expect, test } from "bun:test";
import { format } from "../../src/base/index.ts";
import {
  bootstrapOrJoin,
  DiscoveredNodes,
  joinResponseFormat,
  joinStateFormat,
  type BootstrapOutcome,
  type JoinResponse,
  type JoinState,
  type PeerCalls,
} from "../../src/cluster/index.ts";
import { createManualClock, type ManualClock } from "../../src/node/testing/manual-clock.ts";
import { memberOf } from "../../src/raft/testing/fixtures.ts";

const self = memberOf("n1", { address: "h1:1", admitted: 0 });

type Reply = Partial<JoinState> | JoinResponse | "silent";

interface Given {
  readonly clock: ManualClock;
  readonly formed: BootstrapOutcome[];
  readonly notes: string[];
  readonly asked: string[];
  /** The answer of each address from now on. */
  readonly answers: Map<string, Reply>;
}

function given(options: {
  readonly isBootstrap: boolean;
  readonly joinAddresses: readonly string[];
  readonly expect?: number;
  readonly isNonVoter?: boolean;
  readonly answers?: Readonly<Record<string, Reply>>;
}): Given {
  const clock = createManualClock();
  const answers = new Map<string, Reply>(Object.entries(options.answers ?? {}));
  const [formed, notes, asked]: [BootstrapOutcome[], string[], string[]] = [[], [], []];
  const calls: PeerCalls = {
    call: () => undefined,
    ask: (address, { method }, done) => {
      asked.push(`${method} ${address}`);
      clock.at(clock.now() + 10, () => {
        const reply = answers.get(address) ?? "silent";
        if (reply === "silent") return done({ kind: "not-sent", reason: "no answer" }, undefined);
        if (method === "form") return done({ kind: "answer", body: Uint8Array.of(1) }, undefined);
        const standing: JoinState = {
          standing: "pristine",
          clusterId: "",
          key: "x~1",
          isBootstrapping: false,
          expect: 0,
          formation: "",
          isProposer: false,
          leaderAddress: "",
          isNonVoter: false,
        };
        const body =
          "kind" in reply
            ? format.encode(joinResponseFormat, reply)
            : format.encode(joinStateFormat, { ...standing, ...reply });
        done({ kind: "answer", body }, { key: "x~1", address, clusterId: "", epoch: { counter: 0, random: "" } });
      });
    },
  };
  void bootstrapOrJoin({
    clock,
    random: () => 0.5,
    calls,
    self: { ...self, nonVoter: options.isNonVoter === true },
    note: (message) => void notes.push(message),
    expect: options.expect ?? 0,
    formerCluster: "",
    formations: { read: () => undefined, write: () => undefined },
    found: new DiscoveredNodes(),
    isBootstrap: options.isBootstrap,
    joinAddresses: () => options.joinAddresses,
  }).then((result) => formed.push(result));
  return { clock, formed, notes, asked, answers };
}

const admitted: JoinResponse = {
  kind: "admitted",
  clusterId: "0".repeat(32),
  epoch: { counter: 1, random: "00000000" },
};

describe("form()", () => {
  test("bootstrap without join addresses creates a cluster", () => {
    const { clock, formed } = given({ isBootstrap: true, joinAddresses: [] });
    clock.advance(0);
    expect(formed).toEqual([{ kind: "create" }]);
  });

  test("without bootstrap and join addresses a node waits for an invitation, and says how to get one", () => {
    const { clock, formed, notes } = given({ isBootstrap: false, joinAddresses: [] });
    clock.advance(60_000);
    expect(formed).toEqual([]);
    expect(notes[0]).toContain("cluster join --address h1:1");
  });

  test("silence is never taken for absence: a bootstrap waits until every address answered", () => {
    const { clock, formed, notes, answers } = given({
      isBootstrap: true,
      joinAddresses: ["h2:1", "h3:1"],
      answers: { "h2:1": {} },
    });
    clock.advance(100_000);
    expect(formed).toEqual([]);
    expect(notes.length).toBeGreaterThan(5);
    expect(notes[0]).toContain("h3:1");
    expect(notes[0]).not.toContain("h2:1");
    answers.set("h3:1", {});
    clock.advance(5_000);
    expect(formed).toEqual([{ kind: "create" }]);
  });

  test("an address that belongs to a cluster is joined instead, even with bootstrap", () => {
    const { clock, formed, asked, answers } = given({
      isBootstrap: true,
      joinAddresses: ["h2:1", "h3:1"],
      answers: { "h2:1": { standing: "member", clusterId: "0".repeat(32) } },
    });
    clock.advance(50);
    answers.set("h2:1", admitted);
    clock.advance(60_000);
    expect(formed).toEqual([{ kind: "joined", clusterId: admitted.clusterId, epoch: admitted.epoch }]);
    expect(asked).toContain("admit h2:1");
  });

  test("two nodes that were both told to bootstrap stop, with both names", () => {
    const { clock, formed } = given({
      isBootstrap: true,
      joinAddresses: ["h2:1"],
      answers: { "h2:1": { isBootstrapping: true, key: "n2~2" } },
    });
    clock.advance(50);
    expect(formed).toMatchObject([{ kind: "stop", reason: expect.stringMatching(/n1.*n2~2/) }]);
  });

  test("a joining node tries every address, follows the hint to the leader, and never gives up", () => {
    const { clock, formed, asked, answers } = given({
      isBootstrap: false,
      joinAddresses: ["h2:1", "h3:1"],
      answers: { "h3:1": { kind: "ask-leader", address: "h9:1" } },
    });
    clock.advance(600_000);
    expect(formed).toEqual([]);
    expect(asked.slice(0, 3)).toEqual(["admit h2:1", "admit h3:1", "admit h9:1"]);
    answers.set("h9:1", admitted);
    clock.advance(60_000);
    expect(formed).toMatchObject([{ kind: "joined" }]);
  });

  test("a refusal is told, and tried again", () => {
    const { clock, formed, notes } = given({
      isBootstrap: false,
      joinAddresses: ["h2:1"],
      answers: { "h2:1": { kind: "refused", code: "in-use", reason: "n1 is alive" } },
    });
    clock.advance(10_000);
    expect(formed).toEqual([]);
    expect(notes[0]).toContain("n1 is alive");
  });
});

describe("bootstrap_expect 3", () => {
  const other = (id, more = {}) => ({ key: `${id}~0000000000000001`, expect: 3, ...more });
  const replica = (id) => other(id, { isNonVoter: true });

  function formedWith(replies, more = {}) {
    const answers = Object.fromEntries(replies.map((reply, at) => [`h${at + 2}:1`, reply]));
    const { clock, formed } = given({
      isBootstrap: false,
      expect: 3,
      joinAddresses: Object.keys(answers),
      answers,
      ...more,
    });
    clock.advance(10_000);
    return formed;
  }

  test.each([
    ["three servers", [other("n2"), other("n3")], 3],
    ["five servers", [other("n2"), other("n3"), other("n4"), other("n5")], 3],
    ["two servers and a non-voter, whose key is the smallest", [replica("n0"), other("n3")], 2],
    ["three servers and two non-voters", [replica("n2"), replica("n3"), other("n4"), other("n5")], 3],
    ["three servers, and two that are unreachable", [other("n2"), other("n3"), "silent", "silent"], 3],
  ])("with %s creates a cluster that waits for its voters", (_, replies, votersExpected) => {
    expect(formedWith(replies)).toEqual([{ kind: "create", votersExpected }]);
  });

  test("is not reached with non-voters while a server that may vote is unreachable", () => {
    expect(formedWith([replica("n2"), other("n3"), "silent"])).toEqual([]);
  });

  test("is never proposed by a non-voter, which could not be the first voter", () => {
    expect(formedWith([other("n2"), other("n3")], { isNonVoter: true })).toEqual([]);
  });
});
