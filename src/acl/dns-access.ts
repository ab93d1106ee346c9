import { OutputGate, type AclIdentity, type AclNeed, type AclQueries } from "../fsm/index.ts";
import type { ConsulPermission } from "./consul-permission.ts";
import { tokenRulesOf } from "./token-rules.ts";

/** Above this size the decisions are forgotten, as names come and go. */
const KNOWN_BYTES_MAX = 8 * 1024 * 1024;
/** The memory of a decision besides its key. */
const OVERHEAD_BYTES = 80;

/**
 * What DNS shows. It has no tokens, so the anonymous one decides, as it does for Consul's API: an instance needs the
 * permission to read its service and its node. The native rules know no nodes: there the permission for the service is
 * enough, and whoever may read all services may read the nodes.
 */
export class DnsAccess {
  readonly #acl: () => AclQueries;
  readonly #isAllowedByDefault: boolean;
  /** Decisions, until `version` changes. */
  readonly #known = new Map<string, boolean>();
  #knownBytes = 0;
  #knownAt = 0;
  #anonymous: AclIdentity | undefined;
  #version = 0;
  /** DNS shows services alone, which need `service:read`. */
  readonly gate = new OutputGate(
    ({ resource, scope }) =>
      resource === "service" &&
      "exact" in scope &&
      this.#recall(`\0${scope.exact}`, () => this.#mayRead("service", scope.exact, scope)),
  );

  constructor(acl: () => AclQueries, isAllowedByDefault: boolean) {
    this.#acl = acl;
    this.#isAllowedByDefault = isAllowedByDefault;
  }

  /** Rises when the anonymous token's permissions may have changed, and not with other tokens. */
  get version(): number {
    const anonymous = this.#acl().anonymous();
    if (anonymous === this.#anonymous) return this.#version;
    this.#anonymous = anonymous;
    this.#version += 1;
    return this.#version;
  }

  mayReadNode(node: string): boolean {
    return this.#recall(node, () => this.#mayRead("node", node, { prefix: "" }));
  }

  mayReadInstance(service: string, node: string): boolean {
    return this.#recall(`${service}\0${node}`, () => {
      const scope = { exact: service };
      return this.#mayRead("service", service, scope) && this.#mayRead("node", node, scope);
    });
  }

  #mayRead(resource: ConsulPermission["resource"], name: string, scope: AclNeed["scope"]): boolean {
    const acl = this.#acl();
    const need: AclNeed = { resource: "service", capability: "read", scope };
    return tokenRulesOf(acl)
      .of(acl.anonymous())
      .decide({ resource, level: "read", name }, need, this.#isAllowedByDefault);
  }

  #recall(key: string, decide: () => boolean): boolean {
    if (this.version !== this.#knownAt || this.#knownBytes >= KNOWN_BYTES_MAX) {
      this.#known.clear();
      this.#knownBytes = 0;
    }
    this.#knownAt = this.#version;
    const known = this.#known.get(key);
    if (known !== undefined) return known;
    const decision = decide();
    this.#known.set(key, decision);
    this.#knownBytes += key.length + OVERHEAD_BYTES;
    return decision;
  }
}
