import { isServedBeforeRestore, type Execute } from "../../../api/http/index.ts";
import { untilReadable } from "../../../app/index.ts";
import { repeat } from "../../../base/index.ts";
import { isAclUndecided } from "../../../config/index.ts";
import type { ApplicationParts } from "../server-context.ts";

const POLL_MS = 100;

const SECURED =
  "This cluster has ACL tokens, but acl.enabled is not set here, so this server would serve all data to anyone: set acl.enabled to true, or to false to open this cluster";

/**
 * Keeps a server whose configuration has lost `acl.enabled` from opening a secured cluster. It watches the state only
 * until the server has caught up once: a running server goes on while ACLs are enabled on the others, one at a time.
 * The status then reports it as `acl_unset`.
 */
export class UnsetAclGuard {
  readonly #parts: ApplicationParts;
  #isWatching: boolean;
  #stopPolls: (() => void) | undefined;

  constructor(parts: ApplicationParts) {
    this.#parts = parts;
    this.#isWatching = isAclUndecided(parts.options.config);
  }

  /** Calls `refuse` within the turn that applies a bootstrap token, before any read that waits for this state. */
  start(refuse: (reason: string) => void): void {
    if (!this.#isWatching) return;
    const { node, replica, options } = this.#parts;
    const check = (): void => {
      if (!this.#isWatching) return;
      const isSecured = replica.fsm.acl.bootstrapIndex !== undefined;
      // A backup that is restored at bootstrap is the first state, except for the throw-away copy in a development agent.
      const hasState = replica.hasCaughtUp() && (options.isDev || !replica.mayAwaitRestore());
      if (isSecured || hasState) this.stop();
      if (isSecured) refuse(SECURED);
    };
    node.observe({ onApplied: check, onObservation: check });
    // A server that lacks no entry catches up without applying one.
    this.#stopPolls = repeat(options.clock, POLL_MS, check);
    check();
  }

  stop(): void {
    this.#isWatching = false;
    this.#stopPolls?.();
  }

  /** Delays a write until the state is known, as the leader checks no token for a follower's command. Reads wait anyway. */
  guarded(execute: Execute): Execute {
    if (!this.#isWatching) return execute;
    return (endpoint, incoming) => {
      const mustWait = this.#isWatching && incoming.effect !== "read" && !isServedBeforeRestore(endpoint);
      const known = mustWait ? untilReadable(this.#parts.replica, { isConsistent: false }) : undefined;
      return known === undefined ? execute(endpoint, incoming) : known.then(async () => execute(endpoint, incoming));
    };
  }
}
