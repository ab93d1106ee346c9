// What lists have rendered from the pages of a table, so that a list after a change renders only the changed page.
//
// A frozen page never changes, and a changed page is a new object. So nothing has to be invalidated, and what was
// rendered from a replaced or erased value is collected with its page. A *form* names one way to render a page, such as
// a route with its query. Each API has a `PageCache` for its type of value, and all share the limit of `PAGE_CACHES`.
import type { TablePage } from "../../base/index.ts";

/** The memory of an entry besides its value and its form. */
const OVERHEAD_BYTES = 384;
/** A larger value would make a long step. Only a page with large rows has one. */
export const PAGE_VALUE_BYTES_MAX = 64 * 1024;

type PageName = Pick<TablePage, "id" | "part">;

/** The memory of all page caches of this process. */
class PageCaches {
  /** The agent sets it according to its memory. */
  bytesMax = 8 * 1024 * 1024;
  useCount = 0;
  /** Since the caches were emptied. It still counts the entries that were collected with their pages. */
  #addedBytes = 0;
  readonly #clears: (() => void)[] = [];

  /** A list caches no more than this, so that one which is larger than the limit does not empty the caches each time. */
  get listBytesMax(): number {
    return (this.bytesMax * 3) / 4;
  }

  onClear(clear: () => void): void {
    this.#clears.push(clear);
  }

  /** Counts these bytes. If they exceed the limit, it empties all caches instead, and returns false. */
  take(bytes: number): boolean {
    this.#addedBytes += bytes;
    if (this.#addedBytes <= this.bytesMax) return true;
    this.clear();
    return false;
  }

  clear(): void {
    for (const clear of this.#clears) clear();
    this.#addedBytes = 0;
  }
}

export const PAGE_CACHES = new PageCaches();

export class PageCache<Value extends { readonly bytes: number }> {
  #pages = new WeakMap<object, Map<string, Value>>();

  constructor() {
    PAGE_CACHES.onClear(() => (this.#pages = new WeakMap()));
  }

  get(form: string, { id, part }: PageName): Value | undefined {
    PAGE_CACHES.useCount += 1;
    return this.#pages.get(id)?.get(part + form);
  }

  keep(form: string, { id, part }: PageName, value: Value): void {
    const replaced = this.#pages.get(id)?.get(part + form);
    const addedBytes = replaced === undefined ? costOf(form, value.bytes) : value.bytes - replaced.bytes;
    if (PAGE_CACHES.take(addedBytes)) this.#pages.getOrInsertComputed(id, () => new Map()).set(part + form, value);
  }
}

/** The memory of an entry whose value has so many bytes. */
export function costOf(form: string, bytes: number): number {
  return OVERHEAD_BYTES + form.length + bytes;
}
