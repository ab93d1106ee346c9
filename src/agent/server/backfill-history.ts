import { EMPTY_BYTES, format, repeat, type Clock, type MemberKey } from "../../base/index.ts";
import type { PeerCalls } from "../../cluster/index.ts";
import type { History, Stretch } from "../../history/index.ts";
import type { RaftNode } from "../../node/index.ts";

const { bytes, list, u53 } = format;

const LOOK_MS = 30_000;
const ANSWER_MS_MAX = 10_000;
/** Of one answer. So it holds up neither side's heartbeats. */
const BYTES_MAX = 1024 * 1024;

/** `skip`: so many batches of the part are known already. */
const questionFormat = format.versioned(
  1,
  "a question about the history",
  format.record({ behind: u53, until: u53, skip: u53 }),
);

/**
 * A part of the history, or if it is long, some of its batches. A restore is one entry, which may have changed more than
 * one answer holds.
 */
const partFormat = format.versioned(
  1,
  "a part of the history",
  format.record({
    /** The changes behind it are all there. */
    behind: u53,
    /** Number of all batches, and their bytes. */
    count: u53,
    size: u53,
    batches: list(format.record({ first: u53, last: u53, begun: u53, ended: u53, bytes: bytes() })),
  }),
);

type Part = format.ValueOf<typeof partFormat>;

interface Parts {
  readonly history: History;
  readonly clock: Clock;
  readonly node: Pick<RaftNode, "status">;
  readonly calls: Pick<PeerCalls, "call">;
}

/**
 * Asks the other members for changes that this server misses because a snapshot took their place, the newest first.
 * Returns a function that stops this.
 */
export function backfillHistory({ history, clock, node, calls }: Parts): () => void {
  let isBusy = false;
  const ask = async (to: MemberKey, gap: Stretch, skip: number): Promise<Part | undefined> =>
    new Promise((resolve) => {
      const body = format.encode(questionFormat, { ...gap, skip });
      const request = { method: "history", body, timeoutMs: ANSWER_MS_MAX };
      calls.call(to, request, (outcome) =>
        resolve(
          outcome.kind === "answer" && outcome.body.length > 0 ? format.decode(partFormat, outcome.body) : undefined,
        ),
      );
    });
  const askWhole = async (to: MemberKey, gap: Stretch): Promise<Part | undefined> => {
    const first = await ask(to, gap, 0);
    if (first === undefined) return undefined;
    const { count, size, behind } = first;
    const batches = [...first.batches];
    while (batches.length < count) {
      const next = await ask(to, gap, batches.length);
      // The other member may cut its history in another way meanwhile.
      if (next?.size !== size || next.count !== count || next.batches.length === 0) return undefined;
      batches.push(...next.batches);
    }
    return { behind, count, size, batches };
  };
  const mend = async (): Promise<void> => {
    const { core, self } = node.status();
    for (const to of core.membership.members.keys()) {
      if (to === self) continue;
      for (;;) {
        const { gaps, until } = await history.state();
        // A gap at the end is still growing: the file takes no changes at the moment.
        const gap = gaps.findLast((one) => one.until <= until);
        if (gap === undefined) return;
        const part = await askWhole(to, gap);
        if (part === undefined || part.behind >= gap.until) break;
        await history.mend({ gap, behind: part.behind, batches: part.batches });
      }
    }
  };
  return repeat(clock, LOOK_MS, () => {
    if (isBusy) return;
    isBusy = true;
    // Without an answer, the next look tries again.
    void mend()
      .catch(() => undefined)
      .finally(() => (isBusy = false));
  });
}

/** Answers such a question of another member. Empty: this server knows nothing of that stretch. */
export async function partOfHistory(history: History | undefined, body: Uint8Array): Promise<Uint8Array> {
  if (history === undefined) return EMPTY_BYTES;
  const { behind, until, skip } = format.decode(questionFormat, body);
  const state = await history.state();
  // Only what follows without a gap up to the end of the stretch helps.
  const known = Math.max(
    behind,
    state.floor,
    ...state.gaps.filter((gap) => gap.behind < until).map((gap) => gap.until),
  );
  if (state.until < until || known >= until) return EMPTY_BYTES;
  const { batches, count, size, first } = await history.batches({ behind: known, until, bytesMax: BYTES_MAX, skip });
  // It was forgotten meanwhile.
  if ((await history.state()).floor > known) return EMPTY_BYTES;
  return format.encode(partFormat, { behind: size < BYTES_MAX ? known : first - 1, count, size, batches });
}
