import { hashSecret } from "../../app/index.ts";
import type { Clock } from "../../base/index.ts";
import type { Config } from "../../config/index.ts";
import { LeaderLoop, type Replica } from "../../replica/index.ts";
import type { Logger } from "../../telemetry/index.ts";

const POLL_MS = 250;

export interface InitialTokenOptions {
  readonly clock: Clock;
  readonly config: Pick<Config, "acl">;
  readonly logger: Logger;
}

/** Creates the bootstrap token from `acl.initial_management_token`, if the cluster has none. */
export function keepInitialToken({ clock, config, logger }: InitialTokenOptions, replica: Replica): LeaderLoop {
  const { isEnabled, initialManagementToken: secret } = config.acl;
  const poll = async (): Promise<void> => {
    if (!isEnabled || secret === "" || replica.fsm.acl.bootstrapIndex !== undefined) return;
    const accessor = crypto.randomUUID();
    const made = await replica.write({
      kind: "acl-bootstrap",
      accessor,
      secretHash: hashSecret(secret),
      resetIndex: 0,
    });
    if (made.kind === "done" && made.result.kind === "acl-changed")
      logger.info("Created the ACL bootstrap token from acl.initial_management_token", { accessor });
  };
  return new LeaderLoop({ clock, leadingTerm: replica.leadingTerm.bind(replica), everyMs: POLL_MS }, { poll });
}
