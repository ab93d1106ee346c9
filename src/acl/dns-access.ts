import { OutputGate, type AclIdentity, type AclNeed, type AclQueries } from "../fsm/index.ts";
import type { ConsulPermission } from "./consul-permission.ts";
import { tokenRulesOf } from "./token-rules.ts";

const KNOWN_MAX = 100_000;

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
    if (this.version !== this.#knownAt || this.#known.size >= KNOWN_MAX) this.#known.clear();
    this.#knownAt = this.#version;
    const known = this.#known.get(key) ?? decide();
    this.#known.set(key, known);
    return known;
  }
}
