import { tokenDetail } from "../../acl/index.ts";
import type { LogIndex } from "../../base/index.ts";
import type { Replica } from "../../replica/index.ts";

/** The descriptions that the native API and Consul's give to a bootstrap token. */
const DESCRIPTIONS = new Set(["first token", "Bootstrap Token (Global Management)"]);

/** The token of the cluster's last bootstrap. The state has only the index of that entry. */
export class BootstrapToken {
  readonly #replica: Pick<Replica, "fsm">;
  #scannedIndex: LogIndex | undefined;
  #accessors: readonly string[] = [];

  constructor(replica: Pick<Replica, "fsm">) {
    this.#replica = replica;
  }

  /** Whether it has not been deleted. The tokens are scanned once for each bootstrap or restore. */
  exists(): boolean {
    const { acl } = this.#replica.fsm;
    if (acl.bootstrapIndex !== this.#scannedIndex) {
      this.#scannedIndex = acl.bootstrapIndex;
      this.#accessors = acl
        .tokens()
        .filter(([, { createIndex }]) => createIndex === this.#scannedIndex)
        // A restore gives its own index to the bootstrap and to all tokens, so the index alone does not tell.
        .filter(([id, { description }]) => DESCRIPTIONS.has(description) || tokenDetail(acl, id)?.isBootstrap === true)
        .map(([id]) => id);
    }
    return this.#accessors.some((accessor) => acl.token(accessor) !== undefined);
  }
}
