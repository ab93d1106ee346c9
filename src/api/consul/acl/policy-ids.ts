import { policyId } from "../../../acl/index.ts";
import type { AclQueries } from "../../../fsm/index.ts";

const BY_STATE = new WeakMap<AclQueries, PolicyIds>();

/** The name of the policy with this ID; undefined: there is none. */
export function policyNameOf(acl: AclQueries, id: string): string | undefined {
  const known = BY_STATE.get(acl) ?? new PolicyIds(acl);
  BY_STATE.set(acl, known);
  return known.nameOf(id);
}

/** An index from policy ID to name, since the state is keyed by name. It is updated incrementally. */
class PolicyIds {
  readonly #acl: AclQueries;
  readonly #nameOf = new Map<string, string>();
  readonly #idOf = new Map<string, string>();
  /** Names of policies whose ID may have changed. */
  #changed: Set<string> | "all" = "all";

  constructor(acl: AclQueries) {
    this.#acl = acl;
    acl.onChange((change) => {
      if (change === "all") this.#changed = "all";
      else if ("policy" in change && this.#changed !== "all") this.#changed.add(change.policy);
      // Policies may come and go for a long time before the next lookup.
      if (this.#changed !== "all" && this.#changed.size > this.#idOf.size) this.#changed = "all";
    });
  }

  nameOf(id: string): string | undefined {
    if (this.#changed === "all") {
      this.#nameOf.clear();
      this.#idOf.clear();
    }
    for (const name of this.#changed === "all" ? this.#acl.policyNames() : this.#changed) this.#lookAt(name);
    this.#changed = new Set();
    return this.#nameOf.get(id);
  }

  #lookAt(name: string): void {
    const before = this.#idOf.get(name);
    // A renamed policy keeps its ID.
    if (before !== undefined && this.#nameOf.get(before) === name) this.#nameOf.delete(before);
    this.#idOf.delete(name);
    if (this.#acl.policy(name) === undefined) return;
    const id = policyId(this.#acl, name);
    this.#idOf.set(name, id);
    this.#nameOf.set(id, name);
  }
}
