import { Pattern } from "../../app/index.ts";
import type { UserEvent } from "../../fsm/index.ts";
import type { Replica } from "../../replica/index.ts";

/**
 * The user events whose filters match this server's node, as a Consul agent lists them. Filters are evaluated on
 * arrival, and on each read for events from before the start.
 */
export class ReceivedEvents {
  readonly #replica: Replica;
  readonly #nodeName: () => string;
  /** By event ID: whether its filters matched. Only events that arrived since the start. */
  #received: ReadonlyMap<string, boolean> = new Map();

  constructor(replica: Replica, nodeName: () => string) {
    [this.#replica, this.#nodeName] = [replica, nodeName];
    const { fsm } = replica;
    fsm.events.onEvent(() => {
      // Until then the log is being replayed.
      if (!replica.hasCaughtUp()) return;
      const stored = fsm.events.list();
      const event = stored.at(-1);
      if (event === undefined) return;
      const known = stored.flatMap(({ id }) => {
        const didMatch = this.#received.get(id);
        return didMatch === undefined ? [] : [[id, didMatch] as const];
      });
      this.#received = new Map([...known, [event.id, this.#matches(event)]]);
    });
    fsm.onRestored(() => (this.#received = new Map()));
  }

  /** The oldest first. `node`: those for another server, whose filters are evaluated now. */
  list(node?: string): readonly UserEvent[] {
    const stored = this.#replica.fsm.events.list();
    if (node !== undefined) return stored.filter((event) => this.#matches(event, node));
    return stored.filter((event) => this.#received.get(event.id) ?? this.#matches(event));
  }

  /** From before this server's start, or from a backup: a watch handler that starts now must not run for it. */
  isOld({ id }: UserEvent): boolean {
    return !this.#received.has(id);
  }

  #matches({ node, service, tag }: UserEvent, name = this.#nodeName()): boolean {
    if (!matchesExpression(node, name)) return false;
    if (service === "") return true;
    return this.#replica.fsm.registry
      .instancesOn(name)
      .some(
        ({ instance }) =>
          matchesExpression(service, instance.service) &&
          (tag === "" || instance.tags.some((one) => matchesExpression(tag, one))),
      );
  }
}

/** Older releases stored invalid expressions too; these match nothing. */
function matchesExpression(expression: string, text: string): boolean {
  try {
    return expression === "" || new Pattern(expression).matches(text);
  } catch (cause) {
    if (cause instanceof SyntaxError) return false;
    throw cause;
  }
}
