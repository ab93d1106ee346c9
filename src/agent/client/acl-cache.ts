import { EMPTY_BYTES, utf8 } from "../../base/index.ts";
import type { CopiedRow, KonsulFsm } from "../../fsm/index.ts";
import { readRights } from "../protocol/acl-state.ts";
import type { Link } from "./link.ts";
import type { StateFile } from "./state-file.ts";

const ANSWER_MS_MAX = 2_000;
/** Of tokens that were asked for last. */
const KNOWN_MAX = 1_000;
/** Of these, so many are known after a restart without servers. */
const KEPT_MAX = 100;

export interface AclCacheOptions {
  /** Every state by which rights are decided. */
  readonly states: readonly Pick<KonsulFsm, "acl" | "takeRows" | "stateIndex">[];
  readonly link: Pick<Link, "server">;
  /** Without it, a machine that starts while no server can be reached refuses the heartbeats of its own services. */
  readonly file?: Pick<StateFile, "read" | "write">;
}

/** What this machine knows of the rights of its clients' tokens. The servers are asked once for each token. */
export class AclCache {
  readonly #options: AclCacheOptions;
  /** Whether a server was asked since the last change of any token or policy, by the hash of the secret. */
  #known = new Map<string, boolean>();
  /** What the servers said of them, in the order of the questions. */
  readonly #answers = new Map<string, Uint8Array>();

  constructor(options: AclCacheOptions) {
    this.#options = options;
    const kept = options.file?.read((fields) =>
      Array.from(fields, ([secretHash, text]) => {
        const answer = Buffer.from(String(text), "base64");
        // Another release may have written what this one cannot read.
        this.#take(readRights(answer).rows);
        return [secretHash, answer] as const;
      }),
    );
    for (const [secretHash, answer] of kept ?? []) {
      this.#known.set(secretHash, false);
      this.#answers.set(secretHash, answer);
    }
  }

  /** Tokens or policies have changed. Without a server, the old rights go on counting. */
  outdate(): void {
    this.#known = new Map(Array.from(this.#known.keys(), (secretHash) => [secretHash, false]));
  }

  /** Whether a server has ever told the rights of requests without a token. */
  get hasAnonymous(): boolean {
    return this.#answers.has("");
  }

  /** Whether the rights of this token are known; empty: those of requests without one. */
  async know(secretHash: string): Promise<boolean> {
    if (this.#known.get(secretHash) === true) return true;
    const { link } = this.#options;
    const body = secretHash === "" ? EMPTY_BYTES : utf8(secretHash);
    const known = this.#known;
    const outcome = await link.server?.call("rights", body, ANSWER_MS_MAX);
    if (outcome?.kind !== "answer" || outcome.body.length === 0) return this.#known.has(secretHash);
    const { isKnown, rows } = readRights(outcome.body);
    // Another server was asked since, and has answered before.
    if (known !== this.#known && this.#known.get(secretHash) === true) return true;
    this.#take(rows);
    if (!isKnown) this.#forget(secretHash);
    this.#keep(secretHash, isKnown ? outcome.body : undefined);
    // They have changed again meanwhile: the next request asks anew.
    if (known !== this.#known) return isKnown;
    known.delete(secretHash);
    if (isKnown) known.set(secretHash, true);
    for (const oldest of known.keys()) {
      if (known.size <= KNOWN_MAX) break;
      // DNS needs the rights of the anonymous token at any time.
      if (oldest === "") continue;
      known.delete(oldest);
      this.#forget(oldest);
    }
    return isKnown;
  }

  #take(rows: readonly CopiedRow[]): void {
    for (const fsm of this.#options.states) fsm.takeRows({ index: fsm.stateIndex, rows, isWhole: false });
  }

  #keep(secretHash: string, answer: Uint8Array | undefined): void {
    this.#answers.delete(secretHash);
    if (answer !== undefined) this.#answers.set(secretHash, answer);
    const [oldest] = [...this.#answers.keys()].filter((one) => one !== "");
    if (this.#answers.size > KEPT_MAX && oldest !== undefined) this.#answers.delete(oldest);
    const fields = [...this.#answers].map(([hash, body]) => [hash, Buffer.from(body).toString("base64")] as const);
    this.#options.file?.write(Object.fromEntries(fields.toSorted(([a], [b]) => (a < b ? -1 : 1))));
  }

  /** Otherwise a token that was deleted would keep its rights here. */
  #forget(secretHash: string): void {
    for (const fsm of this.#options.states) {
      const accessor = fsm.acl.identify(secretHash)?.accessor;
      if (accessor !== undefined)
        fsm.takeRows({ index: fsm.stateIndex, rows: fsm.acl.rowsWithout(accessor), isWhole: false });
    }
  }
}
