import { readFileSync } from "node:fs";
import { utf8 } from "../../base/index.ts";
import {
  distinct,
  errorOf,
  follow as followQuery,
  followPrefix,
  ForeignResponseError,
  hasCode,
  isTransient,
  KonsulError,
  type Reply,
} from "../../client/index.ts";
import { toCommandError, type Client } from "../agent-api/client.ts";
import { CommandFailed, Denied, unreadable } from "../errors.ts";
import { lineOf, toEntry } from "../../bulk/entry.ts";
import { say } from "../terminal/messages.ts";
import { WaitLog } from "../terminal/wait-log.ts";
import { checkAclFiltering } from "./acl-filtering.ts";
import { pathOf, type RemoteSource, type Source, type State } from "./source.ts";

interface FollowOptions {
  readonly signal: AbortSignal;
  /** Whether reads do not block for now, but are repeated every few seconds. */
  readonly isPolled: () => boolean;
  /** Whether keys begin with a stale read. Services always do. */
  readonly isStale: boolean;
  /** Is called for each read that succeeds, also without a change, and for each that is retried. */
  readonly onRead?: (hasSucceeded: boolean) => void;
}

/** The current state, then every later one. States in quick succession may be skipped. @throws CommandFailed */
export async function* follow(client: Client, source: Source, options: FollowOptions): AsyncGenerator<State> {
  if (source.kind === "file") {
    yield* followFile(source.path, options.signal);
    return;
  }
  try {
    const target = client.in(source.datacenter);
    const all = source.kind === "leader" ? followLeader(target, options) : permittedStates(target, source, options);
    yield* distinct(all, ({ exists, bytes }) => {
      options.onRead?.(true);
      return `${exists} ${Bun.hash(bytes)}`;
    });
  } catch (cause) {
    if (!(cause instanceof KonsulError)) throw cause;
    // Consul's API gives its reasons as plain text.
    const message = (source.kind === "catalog" ? cause.details.text : undefined) ?? toCommandError(cause).message;
    throw cause.status === 401 || cause.status === 403 ? new Denied(message) : new CommandFailed(message);
  }
}

async function* states(
  client: Client,
  source: RemoteSource,
  { isStale, onRead, ...options }: FollowOptions,
): AsyncGenerator<State> {
  const settings = { ...options, from: isStale ? ("stale" as const) : undefined, onFailure: watchWaitLog(onRead) };
  if (source.kind !== "prefix" && source.kind !== "pairs") {
    // A service without instances is an empty list, or its consumer would keep a dead address.
    const missing: State =
      source.kind === "service"
        ? { exists: true, bytes: utf8(JSON.stringify({ name: source.name, instances: [] })) }
        : { exists: false, bytes: new Uint8Array() };
    const read = async (reply: Reply): Promise<{ state: State }> => {
      if (reply.status === 404) return { state: missing };
      const bytes = source.kind === "catalog" ? await checkAclFiltering(client, source.path, reply) : reply.bytes;
      return { state: { exists: true, bytes } };
    };
    yield* followQuery(client.transport, { ...settings, path: pathOf(source), read });
    return;
  }
  for await (const entries of followPrefix(client.transport, source.prefix, settings)) {
    const lines = entries.map(
      (entry) => `${source.kind === "pairs" ? JSON.stringify(entry) : lineOf(toEntry(entry))}\n`,
    );
    yield { exists: true, bytes: new TextEncoder().encode(lines.join("")) };
  }
}

/** A token for `shop/` is denied the prefix `shop`, for which consul-template gives the keys below `shop/`. */
async function* permittedStates(client: Client, source: RemoteSource, options: FollowOptions): AsyncGenerator<State> {
  try {
    yield* states(client, source, options);
  } catch (cause) {
    if (source.kind !== "pairs" || /(?:^|\/)$/.test(source.prefix) || !hasCode(cause, "permission_denied")) throw cause;
    yield* states(client, { ...source, prefix: `${source.prefix}/` }, options);
  }
}

/** Says why a watch's request is retried. */
export function watchWaitLog(onRead?: FollowOptions["onRead"]): (error: KonsulError, count: number) => void {
  const log = new WaitLog();
  return (error, count) => {
    onRead?.(false);
    if (count === 1) log.reset();
    // Consul's API gives its reasons as plain text.
    const { text } = error.details;
    const isOfAgent = typeof text === "string" && !(error instanceof ForeignResponseError);
    log.add(`${isOfAgent ? text : toCommandError(error).message}. Retrying`);
  };
}

const POLL_MS = 1000;
const LEADER_POLL_MS = 2000;

async function* followLeader(client: Client, { signal, onRead }: FollowOptions): AsyncGenerator<State> {
  const onFailure = watchWaitLog(onRead);
  for (let failures = 0; !signal.aborted; await Bun.sleep(LEADER_POLL_MS)) {
    try {
      yield { exists: await hasLeader(client, signal), bytes: new Uint8Array() };
      failures = 0;
    } catch (cause) {
      if (!isTransient(cause)) throw cause;
      failures += 1;
      onFailure(cause, failures);
    }
  }
}

/** Needs no permission, unlike the list of links. @throws KonsulError if the local cluster cannot tell */
async function hasLeader({ transport }: Client, signal: AbortSignal): Promise<boolean> {
  const reply = await transport.attempt({ path: "/v1/status/leader", signal });
  if (reply.status === 200) return new TextDecoder().decode(reply.bytes).trim() !== '""';
  // Only the native API tells a link that is down from a local outage.
  const native = await transport.attempt({ path: "/cluster/leader", signal });
  if (native.status >= 500 && hasCode(errorOf(native), "datacenter_unavailable")) return false;
  throw errorOf(reply);
}

/**
 * The current content of a file, then every later one. A file that vanishes keeps its last content: many programs
 * remove a file before they write it again. @throws CommandFailed if it cannot be read at first
 */
async function* followFile(path: string, signal: AbortSignal): AsyncGenerator<State> {
  let last: Buffer | undefined;
  for (let hasReported = false; !signal.aborted;) {
    try {
      const bytes = readFileSync(path);
      const isNew = last?.equals(bytes) !== true;
      [last, hasReported] = [bytes, false];
      if (isNew) yield { exists: true, bytes };
    } catch (cause) {
      const failure = unreadable(path, cause);
      if (last === undefined) throw failure;
      if (!hasReported) say.info(`${failure.message}. Its last content stays in use`);
      hasReported = true;
    }
    await Bun.sleep(POLL_MS);
  }
}
