import { batch, computed, signal } from "@preact/signals";
import { readAttention, type Attention } from "../api/cluster.ts";
import { isDenial, RequestError } from "../api/request.ts";
import { ownChanges } from "./own-changes.ts";
import { identity } from "./token.ts";
import { setServerTime, serverTime } from "./server-time.ts";

const INTERVAL_MS = 1000;
/** A background tab still shows the cluster status in its title. */
const HIDDEN_INTERVAL_MS = 10_000;
const TIMEOUT_MS = 3000;
/** After a slow poll: an overloaded agent is still of use, although it was first reported as not responding. */
const SLOW_TIMEOUT_MS = 10_000;

/** The latest response of `/cluster/attention`. */
export const attention = signal<Attention | undefined>(undefined);
/** When `attention` was last received; 0: never. */
export const lastResponseAt = signal(0);
/** When the data was last known to be current, which needs a leader; 0: never. */
export const currentAt = signal(0);
/** The agent requires a token, or rejects this tab's. */
export const authError = signal<RequestError | undefined>(undefined);
/** The identity that `authError` is about. Another one has not been judged yet. */
export const rejectedIdentity = signal("");
/** Why the last poll got no status, unless it was denied. `attention` is then outdated. */
export const pollError = signal<Error | undefined>(undefined);

/** Whether the agent has accepted this tab, or is known to give no status. */
export const hasPolled = computed(() => attention.value !== undefined || pollError.value !== undefined);

export const serviceCounts = computed(() => attention.value?.counts ?? { down: 0, hurt: 0 });

/** Incremented when the agent has the state of another lineage, whose indexes may be the same. */
const lineages = signal(0);

/** The index of the last change of the kinds, which are separated by spaces. Views reload when it changes. */
export function changeIndexOf(kinds: string): number {
  const changed: Readonly<Record<string, number>> | undefined = attention.value?.changed;
  // Which keys and services a token sees also depends on its permissions.
  const names = kinds.split(" ").flatMap((kind) => (kind === "kv" || kind === "services" ? [kind, "acl"] : [kind]));
  return Math.max(...names.map((name) => changed?.[name] ?? 0)) + lineages.value / 1024;
}

let timer: ReturnType<typeof setTimeout> | undefined;
let isPolling = false;
let wasSlow = false;
/** Another poll was requested while one was in flight. */
let isRepeatNeeded = false;

/** Polls now, and then once a second. */
export function poll(): void {
  clearTimeout(timer);
  isRepeatNeeded = isPolling;
  if (isPolling) return;
  isPolling = true;
  const startedAt = performance.now();
  void pollOnce().finally(() => {
    wasSlow = performance.now() - startedAt > TIMEOUT_MS / 2;
    isPolling = false;
    timer = setTimeout(poll, isRepeatNeeded ? 0 : document.hidden ? HIDDEN_INTERVAL_MS : INTERVAL_MS);
  });
}

async function pollOnce(): Promise<void> {
  const requester = identity.peek();
  try {
    const { status, currentAt: at } = await readAttention(wasSlow ? SLOW_TIMEOUT_MS : TIMEOUT_MS);
    if (requester !== identity.peek()) return;
    batch(() => {
      setServerTime(Date.parse(status.now));
      if (attention.peek() !== undefined && attention.peek()?.lineage !== status.lineage) lineages.value += 1;
      attention.value = status;
      lastResponseAt.value = serverTime();
      currentAt.value = at;
      authError.value = undefined;
      pollError.value = undefined;
    });
  } catch (cause) {
    if (requester !== identity.peek()) return;
    if (cause instanceof RequestError && isDenial(cause)) {
      rejectedIdentity.value = requester;
      authError.value = cause;
      pollError.value = undefined;
    } else {
      if (rejectedIdentity.peek() !== requester) authError.value = undefined;
      pollError.value = cause instanceof Error ? cause : new Error(String(cause));
    }
  }
}

// Another tab may share its token while this one shows the login form.
identity.subscribe(() => {
  const hasBegun = isPolling || timer !== undefined;
  if (hasBegun) poll();
});

ownChanges.subscribe((count) => {
  if (count > 0) poll();
});

document.addEventListener("visibilitychange", () => {
  if (!document.hidden) poll();
});
