import { urlKey } from "../base/url-key.ts";
import type { KeyEntry, KeyWritten } from "./api-types.ts";
import { toBytes, toMs, type Value } from "./arguments.ts";
import type { Context } from "./context.ts";
import { toEntry, valueFields, type Entry } from "./entry.ts";
import { hasCode, isTransient } from "./errors.ts";
import type { UpdateOptions } from "./kv-types.ts";
import { withQuery, type Parameters } from "./reply.ts";
import { backoffMs, sleep } from "./scope.ts";

/** A `change` that takes longer no longer holds up the client's other updates: it may be waiting for one of them. */
const CHANGE_MS = 1000;
/** The turn at an agent is twice the time of the last attempt, within these limits. */
const TURN_MS = { min: 100, max: 10_000 };

export interface Update extends UpdateOptions {
  readonly key: string;
  readonly read: () => Promise<KeyEntry | undefined>;
  readonly change: (entry: Entry | undefined) => Value | undefined | Promise<Value | undefined>;
}

/** Compare-and-set until it succeeds. Contenders take turns, within the client and at the agent. */
export async function update(context: Context, call: Update): Promise<Entry | undefined> {
  const { key, signal } = call;
  const endTurn = await context.updates.take(key, signal);
  try {
    for (let conflicts = 1; ; conflicts += 1) {
      const beganAt = performance.now();
      const old = await call.read();
      const entry = old === undefined || isOnlyLock(old) ? undefined : toEntry(old);
      const timer = setTimeout(endTurn, CHANGE_MS);
      const value = await (async () => call.change(entry))().finally(() => clearTimeout(timer));
      if (value === undefined) return entry;
      try {
        return await write(context, call, old, toBytes(value));
      } catch (error) {
        if (!hasCode(error, "cas_conflict")) throw error;
        const turn = { index: error.details.modify_index ?? 0, attemptMs: performance.now() - beganAt };
        if (!(await untilTurn(context, call, turn))) await sleep(backoffMs(conflicts) / 5, signal);
      }
    }
  } catch (error) {
    // In an outage, each of them would use up a whole timeout before the next begins.
    if (isTransient(error) || hasCode(error, "outcome_unknown")) context.updates.openUp(key);
    throw error;
  } finally {
    endTurn();
  }
}

/** A lock on a missing key creates it with an empty value, which nobody has stored. */
function isOnlyLock(entry: KeyEntry): boolean {
  return entry.session !== undefined && entry.value === "" && entry.modify_index === entry.create_index;
}

async function write(
  { transport }: Context,
  call: Update,
  old: KeyEntry | undefined,
  body: Uint8Array,
): Promise<Entry> {
  const { key, signal, ttl = old?.ttl } = call;
  const put = async (parameters: Parameters): Promise<KeyWritten> => {
    const path = withQuery("/kv", { key: urlKey(key), cas: old?.modify_index ?? 0, ...parameters });
    return transport.json({ method: "PUT", path, body, retry: "with-key", signal });
  };
  const plain = { ttl: ttl === undefined ? undefined : `${toMs("ttl", ttl)}ms`, flags: old?.flags };
  const keepsLease = ttl === undefined && old?.leased === true;
  const { modify_index: index } = await put(keepsLease ? { keep_lease: true } : plain);
  return toEntry({
    key,
    flags: 0,
    modify_index: index,
    create_index: old?.create_index ?? index,
    ...valueFields(body),
  });
}

/** Waits in the agent's queue of the key's writers. False: the agent failed. */
async function untilTurn(
  { transport }: Context,
  { key, signal }: Update,
  { index, attemptMs }: { readonly index: number; readonly attemptMs: number },
): Promise<boolean> {
  const waitMs = Math.ceil(transport.options.timeoutMs / 2);
  const turnMs = Math.min(TURN_MS.max, Math.max(TURN_MS.min, Math.ceil(2 * attemptMs)));
  const path = withQuery("/kv", { key, queue: "write", turn: `${turnMs}ms`, index, wait: `${waitMs}ms` });
  for (;;) {
    const sentAt = performance.now();
    const reply = await transport
      .attempt({ path, signal, attemptMs: waitMs + transport.options.attemptMs })
      .catch(() => {});
    if (reply?.status !== 200 && reply?.status !== 404) return false;
    if (performance.now() - sentAt < waitMs) return true;
  }
}
