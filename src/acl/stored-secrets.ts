import type { AclQueries } from "../fsm/index.ts";
import { tokenDetail } from "./consul-details.ts";

const BY_STATE = new WeakMap<AclQueries, SecretHolders>();

/** Whether a backup contains secrets: those of auth methods, links, and tokens that were created through Consul's API. */
export function hasSecrets(acl: AclQueries): boolean {
  const holders = BY_STATE.get(acl) ?? new SecretHolders(acl);
  BY_STATE.set(acl, holders);
  return holders.count > 0 || acl.authMethods().length > 0 || acl.hasDatacenters;
}

/** The tokens that are stored with their secret. It is updated for each token, as there may be many. */
class SecretHolders {
  readonly #acl: AclQueries;
  /** Undefined: they must be found again. */
  #accessors: Set<string> | undefined;

  constructor(acl: AclQueries) {
    this.#acl = acl;
    acl.onChange((notice) => {
      if (notice === "all") this.#accessors = undefined;
      else if ("token" in notice && this.#holds(notice.token)) this.#accessors?.add(notice.token);
      else if ("token" in notice) this.#accessors?.delete(notice.token);
    });
  }

  get count(): number {
    this.#accessors ??= new Set(this.#acl.tokens().flatMap(([accessor]) => (this.#holds(accessor) ? [accessor] : [])));
    return this.#accessors.size;
  }

  #holds(accessor: string): boolean {
    return (tokenDetail(this.#acl, accessor)?.secret ?? "") !== "";
  }
}
