import type { NemesisName } from "../nemesis/nemesis.ts";

/**
 * One rule of Raft or of the state machine, broken on purpose. The source has the comment `// planted: NAME` above the line that holds the
 * rule, so that the line may change as long as its shape stays.
 */
export interface Bug {
  readonly name: string;
  /** The number of a rule of Raft in `test/rules`. */
  readonly rule?: number;
  /** The rule in words. */
  readonly breaks: string;
  /** Returns the broken line. */
  readonly change: (line: string) => string;
  /** The scenario that fails with it, by its claim; or else a seed that found it, and the attack that reaches it. */
  readonly caughtBy: { readonly scenario: string } | { readonly seed: number; readonly nemesis?: NemesisName };
}

const drop = (): string => "";
const always = (line: string): string => line.replace(/if \(.*\) /, "if (true) ");
const never = (line: string): string => line.replace(/if \(.*\) /, "if (false) ");
const firstBranch = (line: string): string => line.replace(/= [^?]+ \?/, "= true ?");
const firstConditionOnly = (line: string): string => line.replace(/ (?:\|\||&&) .*\) return/, ") return");

/** One bug for each rule whose breach a simulation can detect. */
export const BUGS: readonly Bug[] = [
  {
    name: "sent-before-sync",
    rule: 1,
    breaks: "a message leaves only when its term and vote are durable",
    change: firstBranch,
    caughtBy: { seed: 1 },
  },
  {
    name: "two-votes",
    rule: 2,
    breaks: "a node votes once in a term",
    change: (line) => line.replace(/= .*;/, "= true;"),
    caughtBy: { seed: 5 },
  },
  {
    name: "vote-of-the-old-term",
    rule: 4,
    breaks: "a new term begins without a vote",
    change: (line) => line.replace("vote: undefined", "vote: s.hard.vote"),
    caughtBy: { seed: 1 },
  },
  {
    name: "old-term-unanswered",
    rule: 7,
    breaks: "a request of an older term is answered",
    change: drop,
    caughtBy: { seed: 54, nemesis: "vain transfer" },
  },
  {
    name: "leads-without-contact",
    rule: 13,
    breaks: "a leader without contact to a quorum steps down",
    change: never,
    caughtBy: { seed: 9 },
  },
  {
    name: "removed-too-early",
    rule: 17,
    breaks: "a voter of the committed membership may campaign",
    change: firstConditionOnly,
    caughtBy: { scenario: "a voter of the committed membership may campaign" },
  },
  {
    name: "old-terms-counted",
    rule: 19,
    breaks: "a leader counts replicas only of entries of its own term (Figure 8)",
    change: firstConditionOnly,
    caughtBy: { seed: 11 },
  },
  {
    name: "own-disk-not-awaited",
    rule: 20,
    breaks: "a leader counts itself only when its disk has the entry",
    change: (line) => line.replace("s.durability.index", "s.log.lastIndex"),
    caughtBy: { seed: 1 },
  },
  {
    name: "acknowledged-before-sync",
    rule: 21,
    breaks: "a follower acknowledges only durable entries",
    change: (line) => line.replace(/, durableTo[^}]*/, " "),
    caughtBy: { seed: 1 },
  },
  {
    name: "overwritten-is-durable",
    rule: 22,
    breaks: "the completion of an old write does not make the entry durable that replaced it",
    change: drop,
    caughtBy: { seed: 239, nemesis: "ghost suffix" },
  },
  {
    name: "commits-uncompared",
    rule: 23,
    breaks: "a follower commits no further than its log was compared",
    change: (line) => line.replace("matched", "s.log.lastIndex"),
    caughtBy: { seed: 6 },
  },
  {
    name: "truncates-equal-entries",
    rule: 25,
    breaks: "only a real conflict truncates the log",
    change: always,
    caughtBy: { scenario: "connections that are reset again and again cost no election" },
  },
  {
    name: "commits-without-majority",
    rule: 31,
    breaks: "a commit needs a majority",
    change: (line) => line.replace(/quorumSize\(\w+\)/, "1"),
    caughtBy: { seed: 1 },
  },
  {
    name: "changes-too-early",
    rule: 38,
    breaks: "a change of the membership waits for a committed entry of the leader's term",
    change: never,
    caughtBy: { seed: 20, nemesis: "lonely change" },
  },
  {
    name: "removed-leader-goes-on",
    rule: 44,
    breaks: "a removed leader stops once its removal is committed",
    change: always,
    caughtBy: { seed: 4 },
  },
  {
    name: "promoted-behind",
    rule: 46,
    breaks: "a learner becomes a voter only once it has caught up",
    change: (line) => line.replace(".isCaughtUp === true", " !== undefined").replace("?", ""),
    caughtBy: { scenario: "a learner becomes a voter only once it has caught up" },
  },
  {
    name: "old-folder-unnoticed",
    rule: 50,
    breaks: "a folder that was put back to an older copy is recognised",
    change: (line) => line.replace(/>= \w+\)/, ">= 0)"),
    caughtBy: {
      scenario: "a folder that was put back counts for nothing, also when the leader that knew better is gone",
    },
  },
  {
    name: "meant-for-another",
    rule: 52,
    breaks: "a message for another node is dropped",
    change: drop,
    caughtBy: { scenario: "a message for another node is dropped" },
  },
  {
    name: "drops-what-follows",
    rule: 55,
    breaks: "a log that contains the last entry of a snapshot keeps the entries after it",
    change: never,
    caughtBy: { seed: 5342, nemesis: "slow follower" },
  },
  {
    name: "restored-before-reset",
    rule: 58,
    breaks: "the state is restored only when the reset of the log is durable",
    change: firstConditionOnly,
    caughtBy: { seed: 45, nemesis: "slow follower" },
  },
  {
    name: "transfer-begun-again",
    rule: 62,
    breaks: "a transfer goes on with its snapshot until it ends",
    change: (line) => line.replace("!progress.isSendingSnapshot && ", ""),
    caughtBy: { scenario: "a follower needs one snapshot, however many the leader takes meanwhile" },
  },
  {
    name: "reads-too-early",
    rule: 67,
    breaks: "a read waits for a committed entry of the leader's term",
    change: firstBranch,
    caughtBy: { seed: 27, nemesis: "early reads" },
  },
  {
    name: "sole-voter-reads-early",
    rule: 68,
    breaks: "a read of a sole voter, too, waits for a committed entry of its term",
    change: firstConditionOnly,
    caughtBy: { scenario: "a sole voter reads only behind an entry of its own term" },
  },
  {
    name: "older-rounds-count",
    rule: 69,
    breaks: "only rounds that are sent after a read confirm it",
    change: (line) => line.replace("round + 1", "round - 1"),
    caughtBy: { scenario: "a leader that was replaced without knowing it serves no read" },
  },
  {
    name: "reads-without-quorum",
    rule: 70,
    breaks: "a quorum of voters confirms a read",
    change: drop,
    caughtBy: { scenario: "a leader that was replaced without knowing it serves no read" },
  },
  {
    name: "any-asker-confirms",
    breaks: "a follower confirms its own read only if it and the leader are a quorum",
    change: (line) => line.replace(/return .*;/, "return true;"),
    caughtBy: { seed: 241, nemesis: "overtaken leader" },
  },
  {
    name: "endless-transfer",
    rule: 78,
    breaks: "a transfer of the lead ends at its deadline",
    change: (line) => line.replace(/\(.* >= [^|]*\|\| /, "("),
    caughtBy: { seed: 191, nemesis: "vain transfer" },
  },
  {
    name: "unknown-is-refused",
    rule: 80,
    breaks: "a write that was appended is never called refused",
    change: (line) => line.replace(/this\.#unknown\(.*\);/, 'this.#refuse(waiting.done, { kind: "overloaded" });'),
    caughtBy: { seed: 1 },
  },
  {
    name: "never-forming",
    breaks: "a cluster acknowledges no write before it has the voters that it expects",
    change: () => "return false;",
    caughtBy: { seed: 3 },
  },
  {
    name: "machines-without-time",
    breaks: "a new leader gives every machine its full time to come back",
    change: (line) => line.replace("ttlMs", "1"),
    caughtBy: { scenario: "a machine outlives the leader that knew of it" },
  },
  {
    name: "deadlines-during-replay",
    breaks: "no TTL runs while the leader still replays its log",
    change: (line) => line.replace("isSettled?.() === false", "false"),
    caughtBy: { scenario: "no TTL runs while the leader replays its log" },
  },
  {
    name: "instances-without-time",
    breaks: "an instance expires only when its TTL has passed without a heartbeat",
    change: (line) => line.replace("ttlMs", "ttlMs / 10"),
    caughtBy: { seed: 4 },
  },
  {
    name: "guessed-from-rows",
    breaks: "a state that began with a snapshot knows what it is, also without services",
    change: (line) => line.replace("this.marks.isKept", "this.registry.tables.marks.table.size > 0"),
    caughtBy: { scenario: "a node that starts after a restore has the same state as the others" },
  },
];

/** Starred rules without a planted bug, and the reason. */
export const WITHOUT_BUG: ReadonlyMap<number, string> = new Map([
  [26, "the assertion is a second line: no fault reaches it while the other rules hold"],
  [30, "acknowledged entries stay on a disk as long as its pair lives: a wiped disk is another pair"],
  [34, "messages are made in the step that decides them: no other task could read a newer term"],
  [72, "there are no lease reads"],
  [73, "there are no lease reads"],
]);
