import { configuredTokenHash, whyNoInitialToken } from "../../../app/index.ts";
import { isPlaceholder, repeat, type Clock } from "../../../base/index.ts";
import type { Config } from "../../../config/index.ts";
import { type AccessEdit, type AclChange, type AclCommand } from "../../../fsm/index.ts";
import type { Replica } from "../../../replica/index.ts";
import type { Logger } from "../../../telemetry/index.ts";
import { INITIAL_POLICIES } from "./initial-policies.ts";

const POLL_MS = 250;

export interface InitialTokenOptions {
  readonly clock: Clock;
  readonly config: Pick<Config, "acl">;
  readonly logger: Logger;
}

/**
 * Creates the configured bootstrap token and the initial policies whenever the cluster has never been bootstrapped, as
 * also after some restores. Followers do so too: in a rolling restart, the leader may be the last to get the setting.
 * Returns a function that stops it.
 */
export function keepInitialToken({ clock, config, logger }: InitialTokenOptions, replica: Replica): () => void {
  const { acl } = config;
  const secretHash = configuredTokenHash(acl);
  if (secretHash === undefined) return () => undefined;
  const isHashed = acl.initialManagementTokenHash !== "";
  const setting = `acl.initial_management_token${isHashed ? "_hash" : ""}`;
  let isCompared = false;
  let isRefusalLogged = false;
  const poll = async (): Promise<void> => {
    if (replica.status().core.leader === undefined) return;
    if ((await replica.prepareRead({ isConsistent: true })) !== undefined) return;
    // The backup has its own tokens.
    if (replica.pendingRestore() !== undefined) return;
    if (replica.fsm.acl.bootstrapIndex !== undefined) {
      isCompared = true;
      if (replica.fsm.acl.identify(secretHash) === undefined)
        logger.warn(
          `${setting} has no effect: the cluster was bootstrapped with another token, or this one was deleted`,
        );
      return;
    }
    if (isPlaceholder(acl.initialManagementToken)) {
      if (!isRefusalLogged) logger.error(whyNoInitialToken(acl), { value: acl.initialManagementToken });
      isRefusalLogged = true;
      return;
    }
    const accessor = crypto.randomUUID();
    const bootstrap = { kind: "acl-bootstrap", accessor, secretHash, resetIndex: 0 } as const;
    const made = await replica.write(commandOf(replica, bootstrap, acl.hasInitialPolicies), { forwards: true });
    if (made.kind !== "done" || made.result.kind !== "acl-changed") return;
    logger.info(`Created the ACL bootstrap token from ${setting}`, { accessor });
  };
  return repeat(clock, POLL_MS, () =>
    isCompared && replica.fsm.acl.bootstrapIndex !== undefined ? undefined : poll(),
  );
}

/** Token and policies are one entry, so nothing is left to do once the token exists, and no deleted policy returns. */
function commandOf(
  replica: Replica,
  bootstrap: AclCommand<"acl-bootstrap">,
  hasPolicies: boolean,
): AclChange | AccessEdit {
  const missing = hasPolicies ? INITIAL_POLICIES.filter(({ name }) => replica.fsm.acl.policy(name) === undefined) : [];
  if (missing.length === 0) return bootstrap;
  const seen = missing.map(({ name }) => ({ table: "policies", name, index: 0 }) as const);
  return { kind: "access-edit", seen, changes: [bootstrap, ...missing] };
}
