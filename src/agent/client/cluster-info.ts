import { isDeepStrictEqual } from "node:util";
import type { Epoch } from "../../base/index.ts";
import type { Config } from "../../config/index.ts";
import type { MessageOf } from "../protocol/messages.ts";
import type { StartOptions } from "../start-options.ts";

/** What a client agent learns from the servers instead of from its own configuration. */
export interface ClusterInfo {
  clusterId: string;
  epoch: Epoch;
  datacenter: string;
  readonly access: { isEnabled: boolean; isAllowedByDefault: boolean; staleMsMax: number };
}

/** The values until a server has responded. */
export function initialClusterInfo({ datacenter, acl }: Config): ClusterInfo {
  const { isEnabled, isAllowedByDefault, staleMsMax } = acl;
  return {
    clusterId: "",
    epoch: { counter: 0, random: "00000000" },
    datacenter: datacenter.value,
    access: { isEnabled, isAllowedByDefault, staleMsMax },
  };
}

/** Why this agent must serve nothing: it is configured with ACLs, which only servers can enforce. Undefined: it may. */
export function whyUnprotected(
  { config, isConsulAgent }: Pick<StartOptions, "config" | "isConsulAgent">,
  { access }: ClusterInfo,
): string | undefined {
  if (!config.acl.isEnabled || access.isEnabled || isConsulAgent === true) return undefined;
  return "this client agent has acl.enabled, but its server has no ACLs (enable them on the servers, or set it to false here)";
}

/** Copies a server's values into `info`. Returns whether any changed. */
export function updateClusterInfo(info: ClusterInfo, welcome: MessageOf<"welcome">): boolean {
  const before = structuredClone(info);
  const { clusterId, epoch, datacenter, hasAccessControl: isEnabled, isAllowedByDefault } = welcome;
  Object.assign(info, { clusterId, epoch, datacenter });
  Object.assign(info.access, { isEnabled, isAllowedByDefault });
  info.access.staleMsMax = welcome.aclStaleMsMax ?? info.access.staleMsMax;
  return !isDeepStrictEqual(before, info);
}
