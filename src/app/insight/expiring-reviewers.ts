import type { LogIndex } from "../../base/index.ts";
import type { KonsulFsm } from "../../fsm/index.ts";
import { reviewerEndOf, type ReviewerEnd } from "../login/reviewer-token.ts";
import { noticeMs } from "./problems/certificates.ts";

interface MethodEnd extends ReviewerEnd {
  readonly name: string;
}

/** The auth methods whose token for Kubernetes expires soon, or has expired. Nobody can log in with them after that. */
export class ExpiringReviewers {
  readonly #fsm: Pick<KonsulFsm, "acl">;
  #ends: readonly MethodEnd[] = [];
  #readAt: LogIndex | undefined;

  constructor(fsm: Pick<KonsulFsm, "acl">) {
    this.#fsm = fsm;
  }

  /** The first to expire comes first. The methods are read again only after a change of the ACLs. */
  current(now: number): readonly MethodEnd[] {
    const { acl } = this.#fsm;
    if (this.#readAt !== acl.changedIndex) {
      this.#readAt = acl.changedIndex;
      const ends = acl.authMethods().flatMap(([name, row]) => {
        const end = reviewerEndOf(row);
        return end === undefined ? [] : [{ name, ...end }];
      });
      this.#ends = ends.toSorted((a, b) => a.at - b.at);
    }
    return this.#ends.filter(({ at, lifetimeMs }) => at - now <= noticeMs(lifetimeMs));
  }
}
