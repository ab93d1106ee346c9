import type { DatacenterCommand } from "../../fsm/index.ts";
import type { Logger } from "../../telemetry/index.ts";
import type { CallerContext } from "../caller-token.ts";

export interface LinkContext extends CallerContext {
  readonly datacenter: string;
  readonly clusterId: string;
  readonly logger: Logger;
}

/** The request that makes a link. Both throw a `Failure`. */
export interface LinkCall {
  /** Checks the caller's permissions again. */
  readonly confirm: () => void;
  /** Returns whether the row was the expected one. `isUncancellable`: also if the client has disconnected. */
  readonly write: (command: DatacenterCommand, options?: { readonly isUncancellable: true }) => Promise<boolean>;
}

/** How the other side reaches this cluster, if the operator overrides that. */
export interface OwnRoute {
  /** Empty: those of the servers. */
  readonly addresses: readonly string[];
  /** PEM, or `system`; undefined: the CA of the API's certificate. */
  readonly ca: string | undefined;
}

/** A link as this server sees it. */
export interface LinkReport {
  /** `connecting`: it has no result of a poll yet. */
  readonly state: "up" | "down" | "connecting";
  /** It is up, but only to servers with an old state. */
  readonly isStale: boolean;
  readonly roundTripMs: number | undefined;
  /** Why it is down, with the remedy; otherwise empty. */
  readonly error: string;
  /** The other side's addresses that failed the last poll. */
  readonly failedAddresses: readonly string[];
  /** The subjects of the CAs that verify the other side. */
  readonly authorities: readonly string[];
}

type Warned<Fields> = Promise<Fields & { readonly warnings: readonly string[] }>;

/** The port for making links, and for their state. Its methods reject with an `ApiError`. */
export interface Linking {
  invite(
    context: LinkContext,
    call: LinkCall,
    terms: OwnRoute & { readonly name: string },
  ): Warned<{ readonly invitation: string; readonly expiresAt: number }>;
  link(
    context: LinkContext,
    call: LinkCall,
    terms: OwnRoute & { readonly invitation: string },
  ): Warned<{ readonly name: string }>;
  /** The inviter's part of `link`. Returns the JSON of the response. */
  redeem(context: LinkContext, call: LinkCall, body: unknown): Promise<unknown>;
  /** Returns the JSON for a poll with these headers. */
  answerPoll(context: LinkContext, headers: Pick<Headers, "get">): Promise<unknown>;
  /** Undefined: no link has this name. */
  report(name: string): LinkReport | undefined;
}

/** Where other datacenters poll (GET), and redeem an invitation (POST). */
export const LINK_PATH = "/link";
