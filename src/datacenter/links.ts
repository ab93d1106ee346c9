import {
  Caller,
  hashSecret,
  untilReadable,
  type LinkedDatacenters,
  type Linking,
  type RemoteFailure,
} from "../app/index.ts";
import { type Clock } from "../base/index.ts";
import type { StoredLink } from "../fsm/index.ts";
import type { Replica } from "../replica/index.ts";
import type { Logger, Metrics } from "../telemetry/index.ts";
import { invite, link as makeLink, redeem } from "./handshake.ts";
import { Link } from "./link.ts";
import { nextRoute } from "./next-route.ts";
import { ownSite, type OwnTls } from "./own-site.ts";
import { POLL_TIMEOUT_MS, TOKEN_HEADER, type Probed } from "./probe.ts";
import { CHALLENGE_HEADER, SecretProver, SecretVerifier } from "./secret-proof.ts";
import { SharedReads } from "./shared-reads.ts";

export interface LinksOptions {
  readonly replica: Replica;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly metrics: Metrics;
  readonly tls: OwnTls;
  readonly hasAcls: boolean;
  readonly onRejection: (callerAddress: string, reason: string) => void;
  /** As the listeners of `LinkedDatacenters.onChange`. */
  readonly onReadChange: () => void;
}

const GAUGE = "konsul_datacenter_link_up";
const UNLINKED: RemoteFailure = { kind: "unlinked", reason: "no linked datacenter has this name" };

/** All links of this server. They follow the replicated table. */
export class Links implements Omit<LinkedDatacenters, "onChange">, Linking {
  readonly #options: LinksOptions;
  readonly #open = new Map<
    string,
    { readonly link: Link; readonly reads: SharedReads; readonly verifier: SecretVerifier }
  >();
  #prover: SecretProver | undefined;
  readonly #endScrapes: () => void;

  constructor(options: LinksOptions) {
    const { metrics } = options;
    this.#options = options;
    this.#endScrapes = metrics.onScrape(() => {
      metrics.reset(GAUGE);
      for (const [remote, { link }] of this.#open) metrics.set(GAUGE, Number(link.state === "up"), { remote });
    });
  }

  /** Call it after the table has changed. */
  follow(): void {
    const { datacenters } = this.#options.replica.fsm;
    for (const [name, { link, reads }] of this.#open) {
      const stored = datacenters.get(name)?.link;
      if (stored?.accessor === link.stored.accessor) link.follow(stored);
      else {
        link.close(stored === undefined ? "the link was ended" : "the link was replaced");
        reads.close();
        this.#open.delete(name);
      }
    }
    for (const [name, { link }] of datacenters.list())
      if (link !== undefined && !this.#open.has(name)) this.#start(name, link);
  }

  stop(): void {
    for (const { link, reads } of this.#open.values()) {
      link.close("this server is shutting down");
      reads.close();
    }
    this.#endScrapes();
    this.#prover?.stop();
  }

  list: LinkedDatacenters["list"] = () =>
    Array.from(this.#open, ([name, { link }]) => {
      const { state, isStale, roundTripMs, error } = link;
      return { name, isUp: state !== "down", isStale, roundTripMs, error };
    }).toSorted(
      (a, b) =>
        Number(b.isUp) - Number(a.isUp) ||
        Number(a.isStale) - Number(b.isStale) ||
        (a.roundTripMs ?? POLL_TIMEOUT_MS) - (b.roundTripMs ?? POLL_TIMEOUT_MS) ||
        (a.name < b.name ? -1 : 1),
    );

  send: LinkedDatacenters["send"] = async (name, request) =>
    this.#open.get(name.toLowerCase())?.link.forward(request) ?? UNLINKED;

  verifySecret: LinkedDatacenters["verifySecret"] = async (name, secret) =>
    this.#open.get(name.toLowerCase())?.verifier.verify(secret) ?? UNLINKED;

  read: LinkedDatacenters["read"] = async (name, path) =>
    this.#open.get(name.toLowerCase())?.reads.read(path) ?? UNLINKED;

  report: Linking["report"] = (name) => this.#open.get(name)?.link.report();

  invite: Linking["invite"] = async (context, call, terms) => invite({ context, call, tls: this.#options.tls }, terms);

  link: Linking["link"] = async (context, call, terms) => {
    const linked = await makeLink({ context, call, tls: this.#options.tls }, terms);
    this.follow();
    await this.#open.get(linked.name)?.link.untilSettled(AbortSignal.timeout(POLL_TIMEOUT_MS));
    return linked;
  };

  redeem: Linking["redeem"] = async (context, call, body) => redeem({ context, call, tls: this.#options.tls }, body);

  /** Without a link's token it shows only what every response and Consul's API show anyway. */
  answerPoll: Linking["answerPoll"] = async (context, headers) => {
    const [secret, challenge] = [headers.get(TOKEN_HEADER) ?? undefined, headers.get(CHALLENGE_HEADER)];
    const { replica, datacenter, clusterId } = context;
    // Only an up-to-date server may say that a link has ended.
    if (secret !== undefined && this.#linkOf(secret) === undefined)
      await untilReadable(replica, { isConsistent: true });
    const name = secret === undefined ? undefined : this.#linkOf(secret);
    if (name === undefined) return { name: datacenter.toLowerCase(), clusterId, isLinked: false };
    // The link is up only where its token can read.
    await untilReadable(replica, { isConsistent: false });
    const caller = new Caller(context, secret);
    if (!caller.isOff) {
      caller.acceptLinkToken();
      await caller.whenKnown(() => caller.judged());
    }
    if (challenge !== null) return { proof: await (this.#prover ??= new SecretProver(context)).prove(challenge) };
    // Without `proofs`, a datacenter of 1.1.0 would send its secrets without a proof.
    return { ...ownSite(context, this.#options.tls), isLinked: true, proofs: "always" };
  };

  /** The datacenter that has this token. It has one also while ACLs are disabled. */
  #linkOf(secret: string): string | undefined {
    const { acl, datacenters, stateIndex } = this.#options.replica.fsm;
    const accessor = stateIndex === 0 ? undefined : acl.identify(hashSecret(secret))?.accessor;
    return accessor === undefined
      ? undefined
      : datacenters.list().find(([, row]) => row.link?.accessor === accessor)?.[0];
  }

  #start(name: string, stored: StoredLink): void {
    const { clock, logger, hasAcls, onReadChange, onRejection } = this.#options;
    const onChange = (state: string, reason: string): void => {
      if (state === "up") logger.info("The link to a datacenter is up", { datacenter: name });
      else logger.warn("The link to a datacenter is down", { datacenter: name, reason });
    };
    const onPolled = async (results: readonly Probed[]): Promise<void> => this.#storeRoute(name, stored, results);
    const link = new Link({ name, hasAcls, clock, onChange, onPolled, onRejection }, stored);
    this.#open.set(name, {
      link,
      reads: new SharedReads(link, clock, onReadChange),
      verifier: new SecretVerifier(name, link, clock),
    });
  }

  /** On the leader. A write that fails is repeated after the next poll. */
  async #storeRoute(name: string, { accessor }: StoredLink, results: readonly Probed[]): Promise<void> {
    const { replica, logger } = this.#options;
    const row = replica.isSettledLeader() ? replica.fsm.datacenters.get(name) : undefined;
    const route = row?.link?.accessor === accessor ? await nextRoute(name, row.link, results) : undefined;
    if (row === undefined || route === undefined) return;
    const outcome = await replica.write({ kind: "datacenter-follow", name, seenAt: row.modifyIndex, ...route });
    if (outcome.kind === "done")
      logger.info("A linked datacenter has new addresses or CAs", {
        datacenter: name,
        addresses: route.addresses.join(),
      });
  }
}
