import { expect, test } from "bun:test";
import { format, utf8 } from "../../base/index.ts";
import { batchFormat, encodeOutcomes, type LeaderOutcome } from "./forward-wire.ts";
import { WriteForwarder, type ForwardedWriteOutcome, type MemberCallOutcome } from "./forward-writes.ts";

/** A follower with a simulated leader, and the outcomes for the follower's clients. */
class Follower {
  /** Tasks for the end of the turn. */
  readonly #deferred: (() => void)[] = [];
  /** Commands of each call, as text. */
  readonly calls: string[][] = [];
  readonly told: ForwardedWriteOutcome[] = [];
  leader: string | undefined = "leader";
  readonly #handOver: WriteForwarder;

  constructor(answer: (commands: readonly string[]) => MemberCallOutcome) {
    this.#handOver = new WriteForwarder({
      clock: {
        now: () => 0,
        wall: () => 0,
        at: () => ({ cancel: () => undefined }),
        defer: (task) => this.#deferred.push(task),
      },
      limits: { requestTimeoutMs: 1000 },
      leader: () => this.leader,
      appliedIndex: () => 7,
      callMember: (_, { body }, done) => {
        const commands = format
          .decode(batchFormat, body)
          .proposals.map(({ command }) => new TextDecoder().decode(command));
        this.calls.push(commands);
        done(answer(commands));
      },
    });
  }

  write(...commands: readonly string[]): void {
    for (const command of commands) {
      const proposal = { command: utf8(command), needs: 1, isGrowing: true, trace: "" };
      this.#handOver.propose(proposal, (outcome) => this.told.push(outcome));
    }
    for (const task of this.#deferred.splice(0)) task();
  }
}

function answered(outcomes: readonly LeaderOutcome[]): MemberCallOutcome {
  return { kind: "answer", body: encodeOutcomes(outcomes) };
}

test("the writes of one turn are forwarded in one call, and each gets its own result", () => {
  const row = { value: utf8("v"), flags: 2n ** 63n, createIndex: 1, modifyIndex: 2 };
  const results: readonly LeaderOutcome[] = [
    { kind: "done", index: 3, result: { kind: "kv-set", modifyIndex: 3, createIndex: 3 } },
    {
      kind: "done",
      index: 4,
      result: { kind: "kv-txn", modifyIndex: 4, results: [{ op: "get", key: utf8("k"), row }] },
    },
    { kind: "refused", refusal: { kind: "disk-full" } },
  ];
  const follower = new Follower(() => answered(results));
  follower.write("a", "b", "c");
  expect(follower.calls).toEqual([["a", "b", "c"]]);
  expect(follower.told).toEqual([...results]);
});

test("a lost or unreadable response is an unknown outcome; a call that was not sent or accepted is a rejection", () => {
  const toldAfter = (answer: MemberCallOutcome): readonly string[] => {
    const follower = new Follower(() => answer);
    follower.write("a", "b");
    return follower.told.map(({ kind }) => kind);
  };
  expect(toldAfter({ kind: "lost", reason: "no answer came in time" })).toEqual(["unknown", "unknown"]);
  expect(toldAfter({ kind: "answer", body: utf8("nonsense") })).toEqual(["unknown", "unknown"]);
  const one: LeaderOutcome = { kind: "refused", refusal: { kind: "overloaded" } };
  expect(toldAfter(answered([one]))).toEqual(["refused", "unknown"]);
  expect(toldAfter({ kind: "not-sent", reason: "no connection" })).toEqual(["refused", "refused"]);
  // A node's response to an unknown method.
  expect(toldAfter({ kind: "answer", body: new Uint8Array(0) })).toEqual(["not-taken", "not-taken"]);
  const alone = new Follower(() => answered([]));
  alone.leader = undefined;
  alone.write("a");
  expect([alone.calls, alone.told]).toEqual([[], [{ kind: "refused", refusal: { kind: "no-leader" } }]]);
});

test("large commands of one turn are split into calls that a peer accepts", () => {
  const follower = new Follower((commands) =>
    answered(commands.map(() => ({ kind: "refused", refusal: { kind: "overloaded" } }))),
  );
  follower.write(...Array.from({ length: 5 }, () => "x".repeat(400_000)));
  expect(follower.calls.map((commands) => commands.length)).toEqual([2, 2, 1]);
  expect(follower.told).toHaveLength(5);
});

test("a batch of proposals has the same bytes in each release", () => {
  const proposal = { command: Uint8Array.of(1, 2), needs: 2, isGrowing: true, trace: "" };
  const bytes = format.encode(batchFormat, { decidedAt: 5, proposals: [proposal] });
  expect(Buffer.from(bytes).toString("hex")).toBe("01050000000000000001000000020000000100000000020000000102");
  expect(Buffer.from(encodeOutcomes([])).toString("hex")).toBe("0100000000");
});

test("a follower whose leader is stopping does not report that it is stopping itself", () => {
  const follower = new Follower(() => answered([{ kind: "refused", refusal: { kind: "shutting-down" } }]));
  follower.write("a");
  expect(follower.told).toEqual([
    { kind: "refused", refusal: { kind: "leader-unreachable", reason: "it is stopping" } },
  ]);
});
