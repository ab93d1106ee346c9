// The rows of long lists. The registry shares its objects until they change, so each is serialized once. The gate
// judges a row each time, because another caller may have rendered it.
import { checksWithoutNode } from "../../../app/index.ts";
import { Serialized } from "../../../base/index.ts";
import type { LocatedInstance, NodeRow, OutputGate, PlacedInstance, TaggedCheck } from "../../../fsm/index.ts";
import type { Fields } from "./read-registry.ts";
import { catalogServiceFields, checkFields, nodeFields, serviceFields } from "./rows.ts";

type Rendered<Source extends object> = WeakMap<Source, Serialized<Fields>>;

/** An instance has one form for callers that see its node, and one for those that do not. */
type Forms<Source extends object> = Readonly<Record<"withNode" | "withoutNode", Rendered<Source>>>;

const BY_CONTEXT = new WeakMap<object, ListRows>();

export function listRowsOf(context: { readonly datacenter: string }): ListRows {
  return BY_CONTEXT.getOrInsertComputed(context, () => new ListRows(context.datacenter));
}

class ListRows {
  readonly #datacenter: string;
  readonly #nodes: Rendered<NodeRow> = new WeakMap();
  readonly #checks: Rendered<TaggedCheck> = new WeakMap();
  readonly #catalog: Forms<LocatedInstance> = { withNode: new WeakMap(), withoutNode: new WeakMap() };
  readonly #health: Forms<PlacedInstance> = { withNode: new WeakMap(), withoutNode: new WeakMap() };

  constructor(datacenter: string) {
    this.#datacenter = datacenter;
  }

  node(node: NodeRow): Serialized<Fields> {
    return this.#nodes.get(node) ?? keep(this.#nodes, node, nodeFields(node, this.#datacenter));
  }

  check(tagged: TaggedCheck, gate: OutputGate): Serialized<Fields> {
    const { check, tags } = tagged;
    if (check.service !== "") gate.service(check.service);
    return this.#checks.get(tagged) ?? keep(this.#checks, tagged, checkFields(check, tags, gate));
  }

  /** `visible`: what `visibleInstance` has made of `located`. */
  catalog(located: LocatedInstance, visible: LocatedInstance, gate: OutputGate): Serialized<Fields> {
    gate.service(located.instance.service);
    const rendered = this.#catalog[visible === located ? "withNode" : "withoutNode"];
    return rendered.get(located) ?? keep(rendered, located, catalogServiceFields(visible, this.#datacenter, gate));
  }

  /** `visible`: what `visibleInstance` has made of `placed`. */
  health(placed: PlacedInstance, visible: LocatedInstance, gate: OutputGate): Serialized<Fields> {
    const { instance } = placed;
    gate.service(instance.service);
    const rendered = this.#health[visible === placed ? "withNode" : "withoutNode"];
    const known = rendered.get(placed);
    if (known !== undefined) return known;
    const checks = visible === placed ? placed.checks : checksWithoutNode(placed);
    return keep(rendered, placed, {
      Node: nodeFields(visible.node, this.#datacenter),
      Service: serviceFields(instance, gate),
      Checks: checks.map((check) => checkFields(check, check.service === "" ? [] : instance.tags, gate)),
    });
  }
}

function keep<Source extends object>(rendered: Rendered<Source>, source: Source, fields: Fields): Serialized<Fields> {
  const row = new Serialized(fields);
  rendered.set(source, row);
  return row;
}
