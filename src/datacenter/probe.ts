import { LINK_PATH } from "../app/index.ts";
import { isObject, printable, stateAgeMs } from "../base/index.ts";
import type { Target } from "./dial.ts";
import { exchange, jsonOf, whyFailed, type Exchange, type Outcome } from "./exchange.ts";
import { siteIn, type Site } from "./site.ts";

export const TOKEN_HEADER = "x-konsul-token";
/** A server that is silent for this long is down. */
export const POLL_TIMEOUT_MS = 4000;
export const BODY_BYTES_MAX = 128 * 1024;

/** The cluster that an address must belong to. */
export interface Expected extends Pick<Site, "name" | "clusterId"> {
  /** Missing: this side has no token yet. */
  readonly secret?: string;
  /** As this side. Missing: it does not matter. */
  readonly hasAcls?: boolean;
}

export type Probed =
  | {
      readonly kind: "found";
      readonly roundTripMs: number;
      readonly index: number;
      readonly ageMs: number;
      /** Undefined: the other side does not know the token. */
      readonly site: Site | undefined;
    }
  /** `foreign`: another cluster has responded, or the same one with `newName`. `unlike`: only one side has ACLs. */
  | { readonly kind: "failed" | "foreign" | "unlike"; readonly reason: string; readonly newName?: string };

type Answered = Extract<Outcome, { kind: "answer" }> & { readonly fields: Readonly<Record<string, unknown>> };

/** Polls one address. */
export async function probe(
  target: Target,
  { name, clusterId, secret, hasAcls }: Expected,
  { pool, signal }: Partial<Pick<Exchange, "pool" | "signal">> = {},
): Promise<Probed> {
  const headers = secret === undefined ? [] : [[TOKEN_HEADER, secret] as const];
  const outcome = await callLinkRoute(target, { method: "GET", headers, pool }, POLL_TIMEOUT_MS, signal);
  if (outcome.kind !== "answer") return { kind: "failed", reason: outcome.reason };
  const { response, fields, roundTripMs } = outcome;
  if (isOfOtherCluster(response, clusterId)) return { kind: "foreign", reason: "it belongs to another cluster" };
  if (response.status === 404)
    return { kind: "failed", reason: "it has no route for links, so it is not Konsul 1.0 or later" };
  if (response.status !== 200 || fields["clusterId"] !== clusterId) return { kind: "failed", reason: saidIn(outcome) };
  if (fields["name"] !== name) {
    // It becomes part of a command.
    const newName = /^\w[\w.-]{0,63}$/.exec(String(fields["name"]))?.[0] ?? "NEW-NAME";
    return { kind: "foreign", reason: `its datacenter is no longer named ${name}`, newName };
  }
  const site = siteIn(fields);
  if (site === undefined && fields["isLinked"] === true) return { kind: "failed", reason: "its response is not valid" };
  if (site !== undefined && site.hasAcls !== (hasAcls ?? site.hasAcls))
    return { kind: "unlike", reason: `ACLs are enabled only ${site.hasAcls ? `in ${name}` : "here"}` };
  const index = Number(response.headers.get("x-konsul-index")) || 0;
  return { kind: "found", roundTripMs, index, ageMs: stateAgeMs(response.headers), site };
}

/** A request to the other side's route for links, with the fields of its whole response. */
export async function callLinkRoute(
  target: Target,
  request: Omit<Exchange, "path" | "signal">,
  timeoutMs: number,
  cancel?: AbortSignal,
): Promise<Answered | Exclude<Outcome, { kind: "answer" }>> {
  const deadline = deadlineIn(timeoutMs);
  const signal = cancel === undefined ? deadline.signal : AbortSignal.any([cancel, deadline.signal]);
  let size = 0;
  try {
    const outcome = await exchange(target, { ...request, path: LINK_PATH, signal });
    if (outcome.kind !== "answer") return outcome;
    const body = await jsonOf(outcome.response, ({ length }) => (size += length) <= BODY_BYTES_MAX);
    return { ...outcome, fields: isObject(body) ? body : {} };
  } catch (cause) {
    return { kind: "lost", reason: whyFailed(cause) };
  } finally {
    deadline.cancel();
  }
}

/** Undefined: there is no limit. */
export function deadlineIn(timeoutMs: number | undefined): {
  readonly signal: AbortSignal;
  readonly cancel: () => void;
} {
  const controller = new AbortController();
  const expire = (ms: number): void => controller.abort(new Error(`no response within ${Math.round(ms / 100) / 10} s`));
  const timer = timeoutMs === undefined ? undefined : setTimeout(expire, timeoutMs, timeoutMs);
  return { signal: controller.signal, cancel: () => clearTimeout(timer) };
}

/** `konsul recover` changes only the part after the dot. Not every response has the header. */
export function isOfOtherCluster({ headers }: Response, clusterId: string): boolean {
  return (headers.get("x-konsul-cluster")?.split(".")[0] ?? clusterId) !== clusterId;
}

/** The other side's message, fit for logs and terminals. */
export function saidIn({ response, fields: { message } }: Answered): string {
  const status = `it responded with status ${response.status}`;
  return typeof message === "string" ? printable(message.slice(0, 1000)) : status;
}

/** The failures of several addresses, each reason once. */
export function listedFailures(failures: readonly (readonly [address: string, reason: string])[]): string {
  const byReason = Map.groupBy(failures, ([, reason]) => reason);
  return Array.from(byReason, ([reason, all]) => `${all.map(([address]) => address).join(", ")}: ${reason}`).join("; ");
}
