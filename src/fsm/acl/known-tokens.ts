import { fromUtf8 } from "../../base/index.ts";
import type { AclTokenRow } from "./acl-row.ts";

/**
 * Finds tokens by their secret. It is updated for each token, because going through thousands of tokens after every
 * change would be slow.
 */
export class KnownTokens {
  /**
   * By the hash of the secret. Two tokens that were made at once may share one: then the first counts, on every server.
   */
  readonly #accessors = new Map<string, readonly string[]>();
  readonly #rows = new Map<string, Pick<AclTokenRow, "secretHash" | "expiresAt">>();

  constructor(tokens: Iterable<readonly [Uint8Array, AclTokenRow]>) {
    for (const [key, row] of tokens) this.set(fromUtf8(key), row);
  }

  /** Also those of deleted auth methods. */
  accessorsOf(secretHash: string): readonly string[] {
    return this.#accessors.get(secretHash) ?? [];
  }

  expiredBefore(moment: number): readonly string[] {
    const expired: string[] = [];
    for (const [accessor, { expiresAt }] of this.#rows) if (expiresAt > 0 && expiresAt < moment) expired.push(accessor);
    return expired.toSorted();
  }

  /** `row` undefined: the token was deleted. */
  set(accessor: string, row: AclTokenRow | undefined): void {
    this.#forget(accessor);
    // The token `anonymous` has no secret.
    if (row === undefined || row.secretHash === "") return;
    const { secretHash, expiresAt } = row;
    this.#accessors.set(secretHash, [...(this.#accessors.get(secretHash) ?? []), accessor].toSorted());
    this.#rows.set(accessor, { secretHash, expiresAt });
  }

  #forget(accessor: string): void {
    const known = this.#rows.get(accessor);
    if (known === undefined) return;
    this.#rows.delete(accessor);
    const others = this.#accessors.get(known.secretHash)?.filter((one) => one !== accessor) ?? [];
    if (others.length > 0) this.#accessors.set(known.secretHash, others);
    else this.#accessors.delete(known.secretHash);
  }
}
