import { fromUtf8, type Steps } from "../../base/index.ts";
import { nodeMark } from "../registry/marks.ts";
import { SERF_HEALTH } from "../registry/node-health.ts";
import type { RegistryQueries } from "../registry/registry-queries.ts";
import type { RegistryChange } from "../registry/registry-change.ts";
import type { SessionCommand, SessionResult } from "./session-command.ts";
import type { SessionRow } from "./session-row.ts";

type Unfounded = Extract<SessionResult, { readonly kind: "session-unfounded" }>;

/** What decides whether a session may go on. A session without a name is exempt from no check of kind `session`. */
interface Footing {
  readonly terms: { readonly ttlMs: number; readonly name?: string };
  readonly binding: SessionCommand<"session-open">["binding"];
}

/** The sessions of a node that have the same checks, and either all a TTL or none. */
interface Group extends Footing {
  readonly key: string;
  readonly ids: Set<string>;
}

/**
 * Finds sessions by their node. It is derived from the rows, so it is in no snapshot. A session ends with its node, or
 * when one of its checks fails or is removed.
 */
export class SessionPlaces {
  readonly #registry: RegistryQueries;
  readonly #groupOf = new Map<string, Group>();
  /** The groups of each node, by the node's mark and the group's key. */
  readonly #standingOn = new Map<string, Map<string, Group>>();

  constructor(registry: RegistryQueries) {
    this.#registry = registry;
  }

  /** A session began, changed or (undefined) ended. */
  onChange(id: string, row: SessionRow | undefined): void {
    this.#remove(id);
    if (row?.binding === undefined) return;
    const { binding, ttlMs } = row;
    const key = JSON.stringify([binding.nodeChecks, binding.serviceChecks, ttlMs > 0]);
    const groups = this.#standingOn.getOrInsertComputed(nodeMark(binding.node), () => new Map());
    const group = groups.getOrInsertComputed(key, () => ({ key, terms: { ttlMs }, binding, ids: new Set() }));
    group.ids.add(id);
    this.#groupOf.set(id, group);
  }

  #remove(id: string): void {
    const group = this.#groupOf.get(id);
    if (group === undefined) return;
    this.#groupOf.delete(id);
    group.ids.delete(id);
    if (group.ids.size > 0) return;
    const node = nodeMark(group.binding.node);
    const groups = this.#standingOn.get(node);
    groups?.delete(group.key);
    if (groups?.size === 0) this.#standingOn.delete(node);
  }

  *rebuild(rows: Iterable<readonly [Uint8Array, SessionRow]>): Steps {
    this.#groupOf.clear();
    this.#standingOn.clear();
    for (const [key, row] of rows) {
      this.onChange(fromUtf8(key), row);
      yield;
    }
  }

  /** The sessions on a node, in an order that all servers share. */
  on(node: string): readonly string[] {
    return idsOf(this.#groupsOn(nodeMark(node)));
  }

  /**
   * The sessions that a change may have ended, in an order that all servers share. Each group of a changed node is
   * examined once, whatever has changed there: a restore can leave a session without its check, and every release must
   * end it in the same entry.
   */
  concernedBy({ marks }: RegistryChange): readonly string[] {
    if (this.#groupOf.size === 0) return [];
    const groups = [...marks.keys()].flatMap((mark) => this.#groupsOn(mark));
    return idsOf(groups.filter((group) => this.refusal(group) !== undefined));
  }

  #groupsOn(mark: string): readonly Group[] {
    return [...(this.#standingOn.get(mark)?.values() ?? [])];
  }

  /** Why a session cannot be, or go on; undefined: it can. */
  refusal({ terms, binding }: Footing): Unfounded | undefined {
    const node = this.#registry.node(binding.node);
    if (node === undefined) return { kind: "session-unfounded", isCritical: false };
    for (const check of [...binding.nodeChecks, ...binding.serviceChecks]) {
      const found = this.#registry.checkOn(binding.node, check);
      if (found === undefined) return { kind: "session-unfounded", check, isCritical: false };
      // The check is critical because there is no session of that name yet.
      if (found.definition.kind === "session" && found.definition.target === terms.name) continue;
      // A session with a TTL survives the death of its server, as its holder can renew it at another one.
      const isOfServer = check === SERF_HEALTH && node.kind === "server" && terms.ttlMs > 0;
      if (found.status === "critical" && !isOfServer) return { kind: "session-unfounded", check, isCritical: true };
    }
    return undefined;
  }
}

function idsOf(groups: readonly Group[]): readonly string[] {
  return groups.flatMap(({ ids }) => [...ids]).toSorted();
}
