/** A side is null if the key did not exist. */
interface Change {
  readonly key: string;
  readonly index: number;
  readonly was?: string | null;
  readonly now?: string | null;
}

export interface ChangedKey<Of extends Change> {
  readonly last: Of;
  /** The number of its changes. A creation and the edit after it count as one, but a creation and a removal as two. */
  readonly count: number;
  /** The key existed before one of its changes. */
  readonly isEdited: boolean;
}

/** Groups changes by key, in the order in which the keys first appear. The CLI and the web UI both list these. */
export function changedKeys<Of extends Change>(changes: readonly Of[]): readonly ChangedKey<Of>[] {
  return [...Map.groupBy(changes, ({ key }) => key).values()].flatMap((ofKey) => {
    const sorted = ofKey.toSorted((a, b) => a.index - b.index);
    const [first, second] = sorted;
    const isNewAndEdited = first?.was === null && second !== undefined && !isRemoval(second);
    const isEdited = sorted.some(({ was }) => was !== null);
    return sorted.slice(-1).map((last) => ({ last, count: sorted.length - Number(isNewAndEdited), isEdited }));
  });
}

/**
 * Puts an item of every environment before a second one of any, and keeps the order otherwise. An environment is the
 * first two segments of a key's prefix, such as `shop/prod/`.
 */
export function environmentsInTurn<Item>(items: readonly Item[], keyOf: (item: Item) => string): readonly Item[] {
  const counts = new Map<string | undefined, number>();
  const numbered = items.map((item) => {
    const environment = /^\/?(?:[^/]*\/){0,2}/.exec(keyOf(item))?.[0];
    const turn = counts.get(environment) ?? 0;
    counts.set(environment, turn + 1);
    return { item, turn };
  });
  return numbered.toSorted((a, b) => a.turn - b.turn).map(({ item }) => item);
}

/** Only a key's single change gets an undo: the last of several may be the repair, or a program's routine write. */
export function hasUndo({ last, count }: ChangedKey<Change & { readonly is_latest: boolean }>): boolean {
  return count === 1 && last.is_latest;
}

/** Patroni removes a request that it has executed by writing an empty object. An undo would repeat the request. */
function isRemoval({ now }: Change): boolean {
  return now === null || now === "{}";
}
