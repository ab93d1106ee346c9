import { EMPTY_BYTES, format, repeat, type Clock, type MemberKey } from "../../../base/index.ts";
import type { PeerCalls } from "../../../cluster/index.ts";
import type { History, IndexRange } from "../../../history/index.ts";
import type { RaftNode } from "../../../node/index.ts";

const { bytes, list, u53 } = format;

const POLL_MS = 30_000;
const ANSWER_MS_MAX = 10_000;
/** The size of one response, so that it delays neither side's heartbeats. */
const BYTES_MAX = 1024 * 1024;

/** `skip`: the number of batches of the part that the caller already has. */
const questionFormat = format.versioned(
  1,
  "a question about the history",
  format.record({ afterIndex: u53, until: u53, skip: u53 }),
);

/**
 * A part of the history or, if it is long, some of its batches. A restore is one entry, whose changes may exceed one
 * response.
 */
const partFormat = format.versioned(
  1,
  "a part of the history",
  format.record({
    /** The part has all changes after this index. */
    afterIndex: u53,
    /** The number and size of all its batches. */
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
 * Fetches the changes in this server's gaps from the other members, newest first. An installed snapshot leaves such a
 * gap. Returns a function that stops this.
 */
export function backfillHistory({ history, clock, node, calls }: Parts): () => void {
  let isBusy = false;
  const ask = async (to: MemberKey, gap: IndexRange, skip: number): Promise<Part | undefined> =>
    new Promise((resolve) => {
      const body = format.encode(questionFormat, { ...gap, skip });
      const request = { method: "history", body, timeoutMs: ANSWER_MS_MAX };
      calls.call(to, request, (outcome) =>
        resolve(
          outcome.kind === "answer" && outcome.body.length > 0 ? format.decode(partFormat, outcome.body) : undefined,
        ),
      );
    });
  const askWhole = async (to: MemberKey, gap: IndexRange): Promise<Part | undefined> => {
    const first = await ask(to, gap, 0);
    if (first === undefined) return undefined;
    const { count, size, afterIndex } = first;
    const batches = [...first.batches];
    while (batches.length < count) {
      const next = await ask(to, gap, batches.length);
      // The other member may have divided its history into other batches meanwhile.
      if (next?.size !== size || next.count !== count || next.batches.length === 0) return undefined;
      batches.push(...next.batches);
    }
    return { afterIndex, count, size, batches };
  };
  const backfill = async (): Promise<void> => {
    const { core, self } = node.status();
    for (const to of core.membership.members.keys()) {
      if (to === self) continue;
      for (;;) {
        const { gaps, until } = await history.state();
        // A gap at the end is still growing, since recording is paused.
        const gap = gaps.findLast((one) => one.until <= until);
        if (gap === undefined) return;
        const part = await askWhole(to, gap);
        if (part === undefined || part.afterIndex >= gap.until) break;
        await history.backfill({ gap, afterIndex: part.afterIndex, batches: part.batches });
      }
    }
  };
  return repeat(clock, POLL_MS, () => {
    if (isBusy) return;
    isBusy = true;
    // The next poll retries.
    void backfill()
      .catch(() => undefined)
      .finally(() => (isBusy = false));
  });
}

/** Serves another member's backfill request. Empty: this server has nothing of that range. */
export async function serveBackfill(history: History | undefined, body: Uint8Array): Promise<Uint8Array> {
  if (history === undefined) return EMPTY_BYTES;
  const { afterIndex, until, skip } = format.decode(questionFormat, body);
  const state = await history.state();
  // Only changes that reach the end of the range without a gap are useful.
  const known = Math.max(
    afterIndex,
    state.floor,
    ...state.gaps.filter((gap) => gap.afterIndex < until).map((gap) => gap.until),
  );
  if (state.until < until || known >= until) return EMPTY_BYTES;
  const { batches, count, size, first } = await history.batches({
    afterIndex: known,
    until,
    bytesMax: BYTES_MAX,
    skip,
  });
  // They expired meanwhile.
  if ((await history.state()).floor > known) return EMPTY_BYTES;
  return format.encode(partFormat, { afterIndex: size < BYTES_MAX ? known : first - 1, count, size, batches });
}
