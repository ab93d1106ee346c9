import { isDeepStrictEqual } from "node:util";
import type { Epoch } from "../base/index.ts";
import type { Config } from "../config/index.ts";
import type { MessageOf } from "./protocol/messages.ts";

/** What a machine learns of its cluster from the servers, instead of from settings of its own. */
export interface ClusterInfo {
  clusterId: string;
  epoch: Epoch;
  datacenter: string;
  readonly access: { isEnabled: boolean; isAllowedByDefault: boolean };
}

/** Until a server has said anything. */
export function termsOf({ datacenter, acl }: Config): ClusterInfo {
  const { isEnabled, isAllowedByDefault } = acl;
  return {
    clusterId: "",
    epoch: { counter: 0, random: "00000000" },
    datacenter,
    access: { isEnabled, isAllowedByDefault },
  };
}

/** Writes what a server says into `terms`. Answers whether it is new. */
export function learnTerms(terms: ClusterInfo, welcome: MessageOf<"welcome">): boolean {
  const before = structuredClone(terms);
  const { clusterId, epoch, datacenter, hasAccessControl: isEnabled, isAllowedByDefault } = welcome;
  Object.assign(terms, { clusterId, epoch, datacenter });
  Object.assign(terms.access, { isEnabled, isAllowedByDefault });
  return !isDeepStrictEqual(before, terms);
}
