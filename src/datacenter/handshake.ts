// Making a link: `invite` and `redeem` run on the inviter, and `link` on the invited side.
import { NO_GRANTS } from "../acl/index.ts";
import {
  ApiError,
  badRequest,
  hashSecret,
  tokenChanges,
  untilReadable,
  type Linking,
  type LinkContext,
  type LinkCall,
} from "../app/index.ts";
import { assert, isObject, messageOf, utf8 } from "../base/index.ts";
import { LINK_ACCESSOR_PREFIX, LINK_LIMITS, type DatacenterCommand } from "../fsm/index.ts";
import { invitationText, readInvitation } from "./invitation.ts";
import { offeredSite, ownSite, warningOfPlain, warningsOf, type OwnTls } from "./own-site.ts";
import { callLinkRoute, listedFailures, probe, saidIn } from "./probe.ts";
import { isOnLoopback, problemOfName, refusal, siteIn, type Site } from "./site.ts";

const INVITATION_MS = 24 * 3_600_000;
/** The inviter needs time to connect back, and to write. */
const REDEEM_TIMEOUT_MS = 20_000;
const NEW_INVITATION = "Create a new invitation";

/** One request to one of these. */
export interface Step {
  readonly context: LinkContext;
  readonly call: LinkCall;
  readonly tls: OwnTls;
}

export async function invite(
  { context, call, tls }: Step,
  terms: Parameters<Linking["invite"]>[2],
): ReturnType<Linking["invite"]> {
  const to = terms.name.toLowerCase();
  const problem = problemOfName(to);
  if (problem !== undefined) throw badRequest("name", problem);
  await prepare(context, to);
  const from = offeredSite(context, tls, terms);
  if (from.name === to)
    throw refusal(
      `This datacenter is named ${to}: give the other one's name. If both have this name, first change the setting datacenter on all agents of one`,
    );
  const [secret, expiresAt] = [newSecret(), context.clock.wall() + INVITATION_MS];
  const command = { kind: "datacenter-invite", name: to, secretHash: hashSecret(secret), expiresAt } as const;
  await call.write(command);
  return { invitation: invitationText({ from, to, secret }), expiresAt, warnings: warningsOf(from) };
}

export async function link(
  { context, call, tls }: Step,
  terms: Parameters<Linking["link"]>[2],
): ReturnType<Linking["link"]> {
  const { from: other, to, secret } = readInvitation(terms.invitation);
  const { name } = other;
  if (other.clusterId === context.clusterId)
    throw refusal(`This cluster has created the invitation: run konsul datacenter link in ${to}`);
  if (context.datacenter.toLowerCase() !== to)
    throw refusal(`The invitation is for a datacenter named ${to}, and this one is named ${context.datacenter}`);
  const seenAt = await prepare(context, name);
  const own = offeredSite(context, tls, terms);
  requireSameAcls(own, other);
  await requireFreeName(context, other);
  const address = await reach(own, other, "invite");
  const issued = newSecret();
  const body = utf8(JSON.stringify({ from: own, secret, token: issued }));
  call.confirm();
  const headers = [["content-type", "application/json"] as const];
  const outcome = await callLinkRoute({ address, ca: other.ca }, { method: "POST", headers, body }, REDEEM_TIMEOUT_MS);
  if (outcome.kind === "unsent") throw refusal(`${to} cannot reach ${name} at ${address}: ${outcome.reason}`);
  if (outcome.kind !== "answer") throw halfLinked(name, outcome.reason);
  const { status, headers: answered } = outcome.response;
  // A load balancer may respond alike after the inviter has written.
  if (answered.has("x-konsul-cluster") && (status === 503 || (status >= 400 && status < 500)))
    throw refusal(`${name} has refused the link, and nothing was changed: ${saidIn(outcome)}`);
  const { token } = outcome.fields;
  if (!isSecret(token)) throw halfLinked(name, saidIn(outcome));
  const command = linkCommand(context, other, { seenAt, issued, received: token });
  const isDone = await call.write(command, { isUncancellable: true }).catch((cause: unknown) => {
    throw halfLinked(name, messageOf(cause));
  });
  if (!isDone) throw halfLinked(name, "another command has changed this link meanwhile");
  return { name, warnings: [own, other].flatMap(warningOfPlain) };
}

/** Anybody may call this. Nothing is written or dialled before the secret has matched. */
export async function redeem({ context, call, tls }: Step, body: unknown): Promise<{ readonly token: string }> {
  const { from, secret, token } = isObject(body) ? body : {};
  const other = siteIn(from);
  if (other === undefined || !isSecret(secret) || !isSecret(token))
    throw badRequest("body", "must be that of konsul datacenter link");
  await untilReadable(context.replica, { isConsistent: true });
  const { invitation, modifyIndex: seenAt = 0 } = context.replica.fsm.datacenters.get(other.name) ?? {};
  if (invitation?.secretHash !== hashSecret(secret))
    throw refusal(`The invitation is not known there: a later one has replaced it, or unlink has. ${NEW_INVITATION}`);
  if (invitation.isUsed) throw refusal(`The invitation has already been used. ${NEW_INVITATION}`);
  if (invitation.expiresAt <= context.clock.wall())
    throw refusal(`The invitation expired at ${new Date(invitation.expiresAt).toISOString()}. ${NEW_INVITATION}`);
  const own = ownSite(context, tls);
  requireSameAcls(own, other);
  await requireFreeName(context, other);
  await reach(own, other, "link");
  const issued = newSecret();
  if (!(await call.write(linkCommand(context, other, { seenAt, issued, received: token }))))
    throw refusal(`The invitation has just been used or replaced. ${NEW_INVITATION}`);
  context.logger.info("A datacenter has redeemed its invitation", { datacenter: other.name });
  return { token: issued };
}

/** Checks that this cluster can store the link. Returns the index of its present row. @throws ApiError */
async function prepare({ replica }: LinkContext, name: string): Promise<number> {
  await untilReadable(replica, { isConsistent: true });
  const row = replica.fsm.datacenters.get(name);
  if (row === undefined && replica.fsm.datacenters.list().length >= LINK_LIMITS.countMax)
    throw refusal(`A cluster has at most ${LINK_LIMITS.countMax} links and invitations: unlink one first`);
  return row?.modifyIndex ?? 0;
}

function requireSameAcls(own: Site, other: Site): void {
  if (own.hasAcls === other.hasAcls) return;
  const [guarded, open] = own.hasAcls ? [own, other] : [other, own];
  throw refusal(`${guarded.name} has ACLs and ${open.name} has none: set acl.enabled in ${open.name} first`);
}

/**
 * Only a link that is down may go to another cluster of its name, as after a rebuild. The link is polled now, because
 * this server may have just started, or not yet have noticed a loss. @throws ApiError
 */
async function requireFreeName({ replica, datacenter }: LinkContext, { name, clusterId }: Site): Promise<void> {
  const stored = replica.fsm.datacenters.get(name)?.link;
  if (stored === undefined || stored.clusterId === clusterId) return;
  const { addresses, ca } = stored;
  const polls = await Promise.all(addresses.map(async (address) => probe({ address, ca }, { ...stored, name })));
  if (polls.some((polled) => polled.kind === "found" && polled.site !== undefined))
    throw refusal(
      `${datacenter} has a working link with another cluster named ${name}. Change the setting datacenter on all agents of one of the two, or first run konsul datacenter unlink ${name} in ${datacenter}`,
    );
}

/** The first address that turns out to be the other side's. `command` is the one that gave them. @throws ApiError */
async function reach(own: Site, other: Site, command: "invite" | "link"): Promise<string> {
  const failures: [string, string][] = [];
  const attempts = other.addresses.map(async (address) => {
    const probed = await probe({ address, ca: other.ca }, other);
    if (probed.kind === "found") return address;
    failures.push([address, probed.reason]);
    throw new Error(probed.reason);
  });
  return Promise.any(attempts).catch(() => {
    const first = isOnLoopback(other) ? "Loopback addresses work only on one host" : "Check the firewalls";
    throw refusal(
      `${own.name} cannot reach ${other.name} at ${listedFailures(failures)}. ${first}; konsul datacenter ${command} takes other addresses with --address, and another CA with --ca`,
    );
  });
}

function linkCommand(
  context: LinkContext,
  { name, clusterId, addresses, ca, hasFixedAddresses, hasFixedCa }: Site,
  { seenAt, issued, received }: { readonly seenAt: number; readonly issued: string; readonly received: string },
): DatacenterCommand {
  const accessor = LINK_ACCESSOR_PREFIX + crypto.getRandomValues(new Uint8Array(6)).toHex();
  const [secretHash, description] = [hashSecret(issued), `Link with the datacenter ${name}`];
  const grants = {
    ...NO_GRANTS,
    roles: [],
    templatedPolicies: [{ template: "builtin/dns", name: "", datacenters: [] }],
  };
  const edit = { accessor, description, ...grants, created: { secretHash, expiresAt: 0 } };
  const [change] = tokenChanges(context, context.replica.fsm.acl, edit);
  assert(change.kind === "acl-token-write", "A token with a templated policy has a detail");
  const stored = { clusterId, addresses, ca, hasFixedAddresses, hasFixedCa, secret: received, accessor };
  const token = { secretHash, description, detail: change.detail };
  return { kind: "datacenter-link", name, seenAt, link: stored, token };
}

function halfLinked(name: string, why: string): ApiError {
  return new ApiError(
    "outcome_unknown",
    `The link is incomplete, and ${name} may have stored its half (${why}). ${NEW_INVITATION} and link again, or unlink on both sides`,
  );
}

function newSecret(): string {
  return Buffer.from(crypto.getRandomValues(new Uint8Array(32))).toString("base64url");
}

function isSecret(value: unknown): value is string {
  return typeof value === "string" && /^[\w-]{32,256}$/.test(value);
}
