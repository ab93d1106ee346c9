// The live heap of this thread, by the field or variable that holds each object.

export interface Held {
  objects: number;
  bytes: number;
}

/** The numbers of a node and of an edge in JavaScriptCore's snapshot. */
const FIELDS = 4;
/** Their properties do not name an owner. */
const CONTAINERS = /^(?:Object|Array|Function|Map|Set|Promise|Ring|BoundedCache|SerializedList|<root>)$/;
/** The compiler's objects come and go with what is hot, and a WeakRef owns nothing. */
const IGNORED = /^WeakRef|CodeBlock|Executable|^Structure|^SymbolTable|^FunctionRareData|^PropertyTable/;

const collections: WeakRef<Iterable<unknown> & { contents?: unknown[] }>[] = [];

/** Only the contents of a Map or Set that is created after this call are counted. */
export function trackCollections(): void {
  for (const name of ["Map", "Set"])
    globalThis[name] = new Proxy(globalThis[name], {
      construct: (type, parameters, subclass) => {
        const made = Reflect.construct(type, parameters, subclass);
        collections.push(new WeakRef(made));
        return made;
      },
    });
}

/** The snapshot has no edges from a Map or Set to its contents. So each gets an object for each entry meanwhile. */
function takeSnapshot() {
  Bun.gc(true);
  const each = (act): void => collections.forEach((weak) => weak.deref() && act(weak.deref()));
  each((one) => (one.contents = Array.from(one, (entry) => (one instanceof Map ? entry : [entry]))));
  const snapshot = Bun.generateHeapSnapshot();
  each((one) => delete one.contents);
  return snapshot;
}

/** An owner is `Class.field` or a captured variable: the last one on the shortest path from the roots. */
export function heapByOwner(): Map<string, Held> {
  const { nodes, nodeClassNames, edges, edgeTypes, edgeNames } = takeSnapshot();
  const places = new Map<number, number>();
  for (let at = 0; at < nodes.length; at += FIELDS) places.set(nodes[at], at);
  // The edges are ordered by their origin.
  const firstEdges = new Map<number, number>();
  for (let at = edges.length - FIELDS; at >= 0; at -= FIELDS) firstEdges.set(edges[at], at);
  const isContainer = nodeClassNames.map((name) => CONTAINERS.test(name));
  const isIgnored = nodeClassNames.map((name) => IGNORED.test(name));
  const owners = new Map([[0, "the runtime"]]);
  const held = new Map<string, Held>();
  // The loop also visits what it adds.
  for (const [id, owner] of owners) {
    const [bytes, kind] = [nodes[places.get(id) + 1], nodes[places.get(id) + 2]];
    if (isIgnored[kind]) continue;
    const sum = held.getOrInsertComputed(owner, () => ({ objects: 0, bytes: 0 }));
    sum.objects += 1;
    sum.bytes += bytes;
    for (let at = firstEdges.get(id) ?? 0; edges[at] === id; at += FIELDS) {
      const [to, type, name] = [edges[at + 1], edgeTypes[edges[at + 2]], edgeNames[edges[at + 3]]];
      if (owners.has(to)) continue;
      const isField = type === "Property" && !isContainer[kind];
      owners.set(to, isField ? `${nodeClassNames[kind]}.${name}` : type === "Variable" ? name : owner);
    }
  }
  return held;
}

/** What each owner holds more than before, the largest first. */
export function growthOf(before: ReadonlyMap<string, Held>, after: ReadonlyMap<string, Held>) {
  return Array.from(after, ([owner, { objects, bytes }]) => ({
    owner,
    objects: objects - (before.get(owner)?.objects ?? 0),
    bytes: bytes - (before.get(owner)?.bytes ?? 0),
  })).toSorted((a, b) => b.objects - a.objects);
}
