// A join address may be a name with several IP addresses. They may be those of one server, of which some are dead, or
// those of several servers. Only the identities in the responses tell these cases apart.
import { err, inTime, memberKey, ok, type Clock, type MemberKey, type Result } from "../base/index.ts";
import type { Member } from "../node/index.ts";
import type { JoinState } from "./join-wire.ts";
import { ASK_MS_MAX, askJoinState, failureOf, type PeerCalls } from "./peer-calls.ts";

/** Addresses as IP:PORT, with an IPv6 address in brackets. The error is the cause, for the log. */
export type Resolution = Result<readonly string[], string>;

export interface JoinNamesOptions {
  readonly clock: Clock;
  readonly calls: Pick<PeerCalls, "ask">;
  readonly self: Member;
  /** Looks up the host of an address. Without it, every address stands for itself. */
  readonly resolve?: (address: string) => Promise<Resolution>;
}

/** What was found behind one join address. */
export interface JoinFinding {
  readonly joinAddress: string;
  /** The addresses that count in place of the name, if it has several servers. */
  readonly servers: readonly string[] | undefined;
  /** One server may respond at several addresses. */
  readonly responses: readonly { readonly address: string; readonly standing: JoinState }[];
  /** Why each address that counts did not respond. */
  readonly silent: ReadonlyMap<string, string>;
}

/** The addresses at which to call the servers behind a join address. */
export async function dialTargets(
  options: JoinNamesOptions,
  joinAddress: string,
  timeoutMs = ASK_MS_MAX,
): Promise<Resolution> {
  const resolved = await resolveInTime(options, joinAddress, timeoutMs);
  if (!resolved.ok) return resolved;
  // The name itself is always dialed, because a TLS proxy may route by it.
  return ok(resolved.value.length > 1 ? [...resolved.value, joinAddress] : [joinAddress]);
}

async function resolveInTime(
  { clock, resolve }: JoinNamesOptions,
  address: string,
  timeoutMs: number,
): Promise<Resolution> {
  if (resolve === undefined) return ok([address]);
  return inTime(clock, clock.now() + timeoutMs, resolve(address), err("DNS does not respond"));
}

type Reply = Awaited<ReturnType<typeof askJoinState>>;

/** Asks every address of the join addresses for its cluster, and remembers which names have several servers. */
export class JoinNames {
  readonly #options: JoinNamesOptions;
  /** The last `servers` of each name. Neither silence nor a failed lookup makes it the name of one server again. */
  readonly #shared = new Map<string, readonly string[]>();

  constructor(options: JoinNamesOptions) {
    this.#options = options;
  }

  async ask(joinAddresses: readonly string[]): Promise<readonly JoinFinding[]> {
    // Each address is called once, so that it cannot count as responding for one rule and as silent for another.
    const replies = new Map<string, Promise<Reply>>();
    const askOnce = async (address: string): Promise<Reply> => {
      const reply = replies.get(address) ?? askJoinState(this.#options.calls, address);
      replies.set(address, reply);
      return reply;
    };
    return Promise.all(joinAddresses.map(async (joinAddress) => this.#find(joinAddress, askOnce)));
  }

  async #find(joinAddress: string, ask: (address: string) => Promise<Reply>): Promise<JoinFinding> {
    const { self } = this.#options;
    const resolved = await dialTargets(this.#options, joinAddress);
    const targets = resolved.ok ? resolved.value : (this.#shared.get(joinAddress) ?? []);
    const others = targets.filter((address) => address !== self.address);
    const replies = await Promise.all(others.map(async (address) => ({ address, ...(await ask(address)) })));
    const responses = replies.flatMap(({ address, standing }) => (standing === undefined ? [] : { address, standing }));
    const keys = new Map(responses.map(({ address, standing }) => [address, standing.key]));
    if (targets.includes(self.address)) keys.set(self.address, memberKey(self.id, self.incarnation));

    const ips = targets.filter((address) => address !== joinAddress);
    const servers = serversAmong(ips, keys, this.#shared.get(joinAddress));
    if (servers !== undefined) this.#shared.set(joinAddress, servers);

    // The name is silent if nobody responds behind it, and an IP address only if it counts as a server.
    const silent = new Map<string, string>();
    if (!resolved.ok) silent.set(joinAddress, resolved.error);
    for (const { address, outcome } of replies) {
      const isMissed = address === joinAddress ? keys.size === 0 : !keys.has(address) && servers?.includes(address);
      if (isMissed === true) silent.set(address, failureOf(outcome));
    }
    // Later calls go to these addresses. The name of one server outlasts its IP address, but a shared one leads anywhere.
    const byName = responses.filter(({ address }) => address === joinAddress && servers === undefined);
    const byIp = responses.filter(({ address }) => address !== joinAddress);
    return { joinAddress, servers, responses: [...byName, ...byIp], silent };
  }
}

/**
 * The addresses of one family, since a server may have one of each. A family counts once two servers have responded in
 * it, and the larger one wins. Undefined: the name may be that of one server.
 */
function serversAmong(
  ips: readonly string[],
  keys: ReadonlyMap<string, MemberKey>,
  before: readonly string[] = [],
): readonly string[] | undefined {
  const responderCount = (family: readonly string[]): number =>
    new Set(family.flatMap((address) => keys.get(address) ?? [])).size;
  return [...Map.groupBy(ips, (address) => address.startsWith("[")).values()]
    .filter((family) => responderCount(family) > 1 || family.some((address) => before.includes(address)))
    .toSorted((a, b) => b.length - a.length || responderCount(b) - responderCount(a))[0];
}
