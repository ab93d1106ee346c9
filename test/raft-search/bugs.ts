/** A fault that the core once had. It is put back by changing the line below `// planted: NAME` in the source. */
export interface SearchBug {
  readonly name: string;
  readonly change: (line: string) => string;
  /** The rule that it breaks. */
  readonly breaks: string;
  /** Shrunk schedules that break that rule with the bug, and none without it. */
  readonly kept: readonly string[];
  /** The search begins at this seed, which found it. If the core's course changes, a later one does. */
  readonly seed: number;
}

const drop = (): string => "";
const VOTERS = "s.members.effective.membership.voters";

export const BUGS: readonly SearchBug[] = [
  {
    name: "forming-takes-writes",
    change: drop,
    breaks: "no write is committed before the expected voters",
    kept: ["3 voters of 3, bootstrap, autopilot promotes; write a"],
    seed: 4,
  },
  {
    name: "copy-spared-for-quorum",
    change: (line) =>
      line.replace(
        ") return;",
        ` || ${VOTERS}.filter((one) => one !== key && !s.distrusted.has(one)).length * 2 <= ${VOTERS}.length) return;`,
      ),
    breaks: "a known copy takes no part",
    kept: [
      "2 voters of 3, formed, operator promotes; [cut ab bc] flip c; [cut ac bc] rollback a; timeout b",
      "3 voters of 3, formed, operator promotes; [cut ac] write b; rollback b; rollback a; [cut none] rollback c; timeout c",
    ],
    seed: 15,
  },
  {
    name: "lost-acknowledgement-unnoticed",
    change: drop,
    breaks: "the leader recognises a resumed follower",
    kept: ["3 voters of 3, formed, operator promotes; resume c"],
    seed: 50,
  },
  {
    name: "reads-of-former-process",
    change: drop,
    breaks: "a read sees every earlier commit",
    kept: [
      "3 voters of 4, formed, operator promotes; [cut ab] write d; read b; [cut none] read c (4 hops); [cut ac] write b (6 hops); restart b (5 hops); [cut ac ad bd] write b (3 hops); restart b",
    ],
    seed: 28_649,
  },
  {
    name: "confession-outlives-process",
    change: drop,
    breaks: "a quorum of intact servers makes progress",
    kept: ["3 voters of 3, formed, operator promotes; confess b; crash c; heal only ab"],
    seed: 448,
  },
];
