import { computed, signal } from "@preact/signals";
import { readAttention, type Attention } from "../api/cluster.ts";
import { RequestError } from "../api/request.ts";
import { ownChanges } from "./own-changes.ts";
import { identity } from "./token.ts";
import { setServerTime, serverTime } from "./server-time.ts";

const PAUSE_MS = 1000;
/** A tab in the background still shows the state of the cluster in its title. */
const PAUSE_HIDDEN_MS = 10_000;

/** The server's latest answer about the whole cluster. */
export const attention = signal<Attention | undefined>(undefined);
/** The time of that answer. */
export const lastResponseAt = signal(0);
/** The server of this page does not answer since then; 0: it does. */
export const unreachableSince = signal(0);
/** The server wants a token, or refuses the one of this tab. */
export const authError = signal<RequestError | undefined>(undefined);
/** Something else than the above, such as a fault in the server. */
export const pollError = signal<Error | undefined>(undefined);

/** Whether it is known that the server lets this tab in, or does not answer. */
export const hasPolled = computed(() => attention.value !== undefined || unreachableSince.value !== 0);

/** Grows when the server has the state of another cluster, whose indexes may be the same. */
const lineages = signal(0);

/** The index of the last change of a kind. A view reads its data again when this moves. */
export function changeIndexOf(kind: string): number {
  const changed = attention.value?.changed;
  // Which keys and services a token sees also follows from its rights.
  const isList = kind === "kv" || kind === "services";
  const index = Math.max(changed?.get(kind) ?? 0, isList ? (changed?.get("acl") ?? 0) : 0);
  return index + lineages.value / 1024;
}

let timer: ReturnType<typeof setTimeout> | undefined;
let isAsking = false;
/** Something has happened since the question under way was asked. */
let isOld = false;

/** Asks now, and from then on once a second. */
export function poll(): void {
  clearTimeout(timer);
  isOld = isAsking;
  if (isAsking) return;
  isAsking = true;
  void once().finally(() => {
    isAsking = false;
    timer = setTimeout(poll, isOld ? 0 : document.hidden ? PAUSE_HIDDEN_MS : PAUSE_MS);
  });
}

async function once(): Promise<void> {
  const opener = identity.peek();
  try {
    const heard = await readAttention();
    if (opener !== identity.peek()) return;
    setServerTime(Date.parse(heard.now));
    if (attention.peek() !== undefined && attention.peek()?.lineage !== heard.lineage) lineages.value += 1;
    attention.value = heard;
    authError.value = undefined;
    pollError.value = undefined;
  } catch (cause) {
    if (cause instanceof RequestError && cause.code === "unreachable") {
      unreachableSince.value ||= lastResponseAt.value || serverTime();
      return;
    }
    if (opener !== identity.peek()) return;
    if (cause instanceof RequestError && (cause.status === 401 || cause.status === 403)) authError.value = cause;
    else pollError.value = cause instanceof Error ? cause : new Error(String(cause));
  }
  lastResponseAt.value = serverTime();
  unreachableSince.value = 0;
}

// Another tab may hand on its token while this one asks for it.
identity.subscribe(() => {
  const hasBegun = isAsking || timer !== undefined;
  if (hasBegun) poll();
});

ownChanges.subscribe((count) => {
  if (count > 0) poll();
});

document.addEventListener("visibilitychange", () => {
  if (!document.hidden) poll();
});
