import { compareBytes, EMPTY_BYTES, type ByteReader, type TableEntry } from "../../base/index.ts";
import { PageCursor } from "./page-cursor.ts";
import { LARGE_ROW_BYTES, type Node } from "./page-nodes.ts";
import { PageTree } from "./page-tree.ts";

/** One entry may delete a whole prefix. Beyond this size, it is cheaper to keep the pages than to copy the rows. */
const DELETED_BYTES_MAX = 4 * 1024 * 1024;
/** So that no single change takes long. */
const DROPS_PER_CHANGE = 32;

/**
 * One pass over the rows that a tree had at one moment. It reads the live tree. A change ahead of the cursor saves the
 * row's before-image, which is dropped once the cursor has passed it.
 */
export class BeforeImageScan {
  readonly #tree: PageTree;
  /** An empty image stands for a row that was absent, unless its key is in `#emptyRows`. */
  readonly #images = new PageTree();
  readonly #emptyRows = new PageTree();
  #hasPassedImages = false;
  /** Since the last read. */
  #deletedBytes = 0;
  /** Takes the place of the live tree, after many deletes. */
  #frozen: Node | undefined;
  /** Where the cursors open again after a change. Undefined: all rows have been read. */
  #from: Uint8Array | undefined = EMPTY_BYTES;
  #cursors: { readonly rows: PageCursor; readonly images: PageCursor } | undefined;
  /** The next entry of each cursor. */
  #row: TableEntry | undefined;
  #image: TableEntry | undefined;

  constructor(tree: PageTree) {
    this.#tree = tree;
  }

  beforeChange(key: Uint8Array, isDelete: boolean): void {
    if (this.#frozen !== undefined) return;
    if (this.#cursors !== undefined) this.#closeCursors();
    if (this.#from === undefined) return;
    if (this.#hasPassedImages) this.#dropImagesBefore(this.#from);
    if (compareBytes(key, this.#from) < 0 || this.#images.get(key) !== undefined) return;
    const row = this.#tree.get(key);
    const image = row === undefined ? EMPTY_BYTES : row.remaining < LARGE_ROW_BYTES ? row.rest() : row.source;
    if (row !== undefined && image.length === 0) this.#emptyRows.set(key, image);
    this.#images.adopt(key, image);
    if (isDelete && row !== undefined) this.#deletedBytes += key.length + Math.min(image.length, LARGE_ROW_BYTES);
    if (this.#deletedBytes > DELETED_BYTES_MAX) this.#frozen = this.#tree.freeze();
  }

  next(): TableEntry | undefined {
    if (this.#from === undefined) return undefined;
    const { rows, images } = this.#cursors ?? this.#openCursors(this.#from);
    for (;;) {
      const order = this.#order();
      const entry = order < 0 ? this.#row : this.#image;
      if (entry === undefined) return undefined;
      if (order <= 0) this.#row = rows.next().value;
      if (order >= 0) this.#image = images.next().value;
      if (order < 0 || entry.row.remaining > 0 || this.#emptyRows.get(entry.key.fork().rest()) !== undefined)
        return entry;
    }
  }

  #openCursors(from: Uint8Array): { readonly rows: PageCursor; readonly images: PageCursor } {
    const rows = new PageCursor(this.#frozen ?? this.#tree.root, { from });
    const images = new PageCursor(this.#images.root, { from });
    this.#row = rows.next().value;
    this.#image = images.next().value;
    this.#cursors = { rows, images };
    return this.#cursors;
  }

  #closeCursors(): void {
    this.#from = (this.#order() < 0 ? this.#row : this.#image)?.key.rest();
    this.#cursors = undefined;
    this.#hasPassedImages = true;
    this.#deletedBytes = 0;
    if (this.#from === undefined) this.#images.clear();
  }

  #dropImagesBefore(to: Uint8Array): void {
    const passed = Iterator.from(new PageCursor(this.#images.root, { to })).take(DROPS_PER_CHANGE);
    const keys = Array.from(passed, ({ key }) => key.rest());
    for (const key of keys) this.#images.delete(key);
    this.#hasPassedImages = keys.length === DROPS_PER_CHANGE;
  }

  /** Negative: the tree's next row comes before the next image. */
  #order(): number {
    if (this.#image === undefined) return -1;
    return this.#row === undefined ? 1 : compareKeys(this.#row.key, this.#image.key);
  }
}

/** Without the copies that `compareBytes` would need. */
function compareKeys(a: ByteReader, b: ByteReader): number {
  for (let at = 0, end = Math.min(a.remaining, b.remaining); at < end; at++) {
    const difference = (a.source[a.at + at] ?? 0) - (b.source[b.at + at] ?? 0);
    if (difference !== 0) return difference;
  }
  return a.remaining - b.remaining;
}
