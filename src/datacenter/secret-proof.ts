// Before a secret is sent, the other datacenter proves that it has a token with it. ADR 11 has the reasoning.
import { hashSecret, LINK_PATH, untilReadable, type LinkContext, type SecretVerdict } from "../app/index.ts";
import { isObject, type Clock } from "../base/index.ts";
import type { AclQueries } from "../fsm/index.ts";
import { jsonOf, whyFailed } from "./exchange.ts";
import type { Link } from "./link.ts";
import { BODY_BYTES_MAX, deadlineIn, POLL_TIMEOUT_MS, saidIn } from "./probe.ts";
import type { Site } from "./site.ts";

/** In a poll: `TAG.NONCE`. The response then has the field `proof`, which is null if no valid token has the tag. */
export const CHALLENGE_HEADER = "x-konsul-challenge";
/** A secret with a proof has been sent, so sending it again for this long discloses nothing. */
const REMEMBERED_MS = 5000;

type Prover = Pick<Site, "name" | "clusterId">;

/** The sender's half, for one link. */
export class SecretVerifier {
  readonly #link: Link;
  readonly #prover: Prover;
  readonly #clock: Clock;
  /** By the hash of the secret: the running challenges, and the recent ones that succeeded. */
  readonly #verdicts = new Map<string, Promise<SecretVerdict>>();

  constructor(name: string, link: Link, clock: Clock) {
    this.#link = link;
    this.#prover = { name, clusterId: link.stored.clusterId };
    this.#clock = clock;
  }

  async verify(secret: string): Promise<SecretVerdict> {
    return this.#verdicts.getOrInsertComputed(hashSecret(secret), async (secretHash) => {
      const verdict = await this.#challenge(secretHash);
      const forget = (): void => void this.#verdicts.delete(secretHash);
      if (verdict.kind === "valid") this.#clock.at(this.#clock.now() + REMEMBERED_MS, forget);
      else forget();
      return verdict;
    });
  }

  async #challenge(secretHash: string): Promise<SecretVerdict> {
    const { signal, cancel } = deadlineIn(3 * POLL_TIMEOUT_MS);
    try {
      await this.#link.untilSettled(signal);
      const challenge = `${signed(secretHash, this.#prover)}.${crypto.randomUUID()}`;
      const request = {
        method: "GET",
        path: LINK_PATH,
        hasLinkToken: true,
        isRead: true,
        timeoutMs: undefined,
        signal,
      };
      const outcome = await this.#link.forward({ ...request, headers: [[CHALLENGE_HEADER, challenge]] });
      if (outcome.kind !== "answer") return outcome;
      let size = 0;
      const body = await jsonOf(outcome.response, ({ length }) => (size += length) <= BODY_BYTES_MAX);
      const fields = isObject(body) ? body : {};
      if (fields["proof"] === undefined)
        return { kind: "lost", reason: `it cannot check the token: ${saidIn({ ...outcome, fields })}` };
      return { kind: fields["proof"] === signed(secretHash, this.#prover, challenge) ? "valid" : "invalid" };
    } catch (cause) {
      return { kind: "lost", reason: whyFailed(cause) };
    } finally {
      cancel();
    }
  }
}

/** The receiver's half, for all links. It keeps the tag of each token from the first challenge on. */
export class SecretProver {
  readonly stop: () => void;
  readonly #context: LinkContext;
  readonly #prover: Prover;
  readonly #hashesByTag = new Map<string, string>();
  /** Undefined: the tags must be computed again. */
  #tagged: Promise<void> | undefined;

  constructor(context: LinkContext) {
    const { acl } = context.replica.fsm;
    this.#context = context;
    this.#prover = { name: context.datacenter.toLowerCase(), clusterId: context.clusterId };
    this.stop = acl.onChange((change) => {
      // The tags of deleted tokens stay until they are the majority.
      if (change === "all" || this.#hashesByTag.size > 2 * acl.tokenCount + 1000) this.#tagged = undefined;
      else if ("token" in change) this.#tag(acl.token(change.token)?.secretHash ?? "");
    });
  }

  /** Null: no valid token has the challenge's tag. @throws ApiError if this server cannot tell */
  async prove(challenge: string): Promise<string | null> {
    const [tag = ""] = challenge.split(".");
    // This server may have yet to apply a new token.
    if ((await this.#validHash(tag)) === undefined) await untilReadable(this.#context.replica, { isConsistent: true });
    const secretHash = await this.#validHash(tag);
    return secretHash === undefined ? null : signed(secretHash, this.#prover, challenge);
  }

  async #validHash(tag: string): Promise<string | undefined> {
    const { replica, clock } = this.#context;
    for (let awaited; awaited === undefined || awaited !== this.#tagged; await awaited)
      awaited = this.#tagged ??= replica.lists.run(this.#tagAll(replica.fsm.acl));
    const secretHash = this.#hashesByTag.get(tag);
    const token = secretHash === undefined ? undefined : replica.fsm.acl.identify(secretHash);
    return token !== undefined && (token.expiresAt === 0 || token.expiresAt > clock.wall()) ? secretHash : undefined;
  }

  *#tagAll(acl: AclQueries): Generator<undefined, void> {
    this.#hashesByTag.clear();
    for (const [, { secretHash }] of acl.moment().tokens()) {
      this.#tag(secretHash);
      yield;
    }
  }

  #tag(secretHash: string): void {
    if (secretHash !== "") this.#hashesByTag.set(signed(secretHash, this.#prover), secretHash);
  }
}

/**
 * The proof for a challenge, or without one the token's tag. A prover signs only its own name, so a challenge that is
 * passed on to another datacenter, or back to its sender, yields nothing.
 */
function signed(secretHash: string, { name, clusterId }: Prover, challenge = ""): string {
  return new Bun.CryptoHasher("sha256", secretHash)
    .update(`konsul-link/${name}/${clusterId}/${challenge}`)
    .digest("hex");
}
