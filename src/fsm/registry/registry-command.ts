import { format, type LogIndex } from "../../base/index.ts";
import { commandFormat, type CommandOf } from "../command-format.ts";
import { status } from "../services/check-status.ts";
import { checkFields } from "./check-row.ts";
import { nameText, pairs } from "./fields.ts";
import { instanceFields } from "./instance-row.ts";
import { nodeFields } from "./node-row.ts";

const { flag, list, optional, record, text, u53 } = format;

const check = record({
  ...checkFields,
  /** Missing: a known check keeps its status, a new one is critical. */
  status: optional(status),
  output: text(0xffff),
});

/** The rows that one command registers. */
export const registerFields = {
  node: record(nodeFields),
  /** Do not change an existing node. The node of a server is never changed by others. */
  skipNodeUpdate: flag,
  service: optional(record(instanceFields)),
  checks: list(check, 256),
  /** Checks of the service that are not named here are removed. */
  replaceChecks: flag,
  /** Keep status and output of an existing check, even if the command has others. */
  keepStatus: flag,
};

const machineFields = {
  name: nameText,
  /** Follows from the key that the machine proved. */
  id: nameText,
  address: text(1024),
  taggedAddresses: pairs,
  meta: pairs,
};

const copyFields = {
  /** The server that gets the copy. */
  node: nameText,
  /** The node and ID of the instance in the source cluster. */
  source: record({ node: nameText, id: nameText }),
  /** The modify index of the instance that has the copy's ID now; 0: there is none. */
  index: u53,
  service: record(instanceFields),
  checks: list(check, 256),
};

const deregisterFields = {
  node: nameText,
  /** One instance with its checks. */
  serviceId: optional(nameText),
  /** Removes one check. Without service and check: removes the node with all of its services and checks. */
  checkId: optional(nameText),
  /** Only if the instance, or the check that is named, has been critical since this very moment. */
  ifCriticalSince: optional(u53),
};

const result = record({
  node: nameText,
  checkId: nameText,
  status,
  output: text(0xffff),
  /** Only if the definition of the check last changed at this index. */
  since: optional(u53),
  /** Only if the check was not changed after this index. */
  ifIndex: optional(u53),
  /** The TTL ran out. */
  isExpiry: flag,
});

/** Type bytes 0x80 to 0x8f belong to this domain. */
export const registryCommands = commandFormat({
  /** Registers rows together. All changed rows get the index of the entry. */
  "registry-register": [0x80, registerFields],
  "registry-deregister": [0x81, deregisterFields],
  /** Results of checks. A result is left out if its check is gone, or has changed since the index that it names. */
  "registry-report": [0x82, { results: list(result, 1000) }],
  /** Moves the instances of cluster version 1 into the tables of version 2. The second time it changes nothing. */
  "registry-convert": [0x83, {}],
  /** A server has a new name. Its node keeps all that stands on it. Of cluster version 3. */
  "registry-rename": [0x84, { from: nameText, to: nameText }],
  /**
   * The agent of a machine registers its node. What stands there stays if the machine has the same id as before. Of
   * cluster version 3.
   */
  "registry-machine": [0x85, machineFields],
  /**
   * Registers a copy of another cluster's instance, which its real registration will replace. It changes nothing if
   * that is there already, or if `index` is stale. Of cluster version 4.
   */
  "registry-copy": [0x86, copyFields],
});

export type RegistryCommand<Kind = unknown> = CommandOf<typeof registryCommands, Kind>;
export type RegistryRegister = RegistryCommand<"registry-register">;
export type RegistryDeregister = RegistryCommand<"registry-deregister">;
export type RegistryReport = RegistryCommand<"registry-report">;
export type RegistryRename = RegistryCommand<"registry-rename">;
export type RegistryMachine = RegistryCommand<"registry-machine">;
export type RegistryCopy = RegistryCommand<"registry-copy">;
export type RegistryWrite =
  | RegistryCopy
  | RegistryRegister
  | RegistryDeregister
  | RegistryReport
  | RegistryRename
  | RegistryMachine;

export type NodeInput = RegistryRegister["node"];
export type InstanceInput = NonNullable<RegistryRegister["service"]>;
export type CheckInput = RegistryRegister["checks"][number];
export type CheckResult = RegistryReport["results"][number];

/** The result of a registry command. */
export type RegistryResult =
  /** `isChanged`: false where all of it was there already. */
  | { readonly kind: "registry-registered"; readonly isChanged: boolean; readonly modifyIndex: LogIndex }
  /** A check names a service that the node does not have. Nothing was changed. */
  | { readonly kind: "registry-no-service"; readonly serviceId: string }
  /** `count`: the instances, nodes and checks that were named and there. */
  | { readonly kind: "registry-deregistered"; readonly count: number }
  | { readonly kind: "registry-reported"; readonly changed: number; readonly missing: number }
  | { readonly kind: "registry-converted"; readonly instances: number }
  | { readonly kind: "registry-renamed"; readonly isChanged: boolean }
  /** `isCopied`: false if the real registration was there first. */
  | { readonly kind: "registry-copied"; readonly isCopied: boolean }
  /** A server, or another machine that is there, has the name. Nothing was changed. */
  | { readonly kind: "registry-name-taken"; readonly address: string };
