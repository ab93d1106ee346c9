import { ByteWriter, compareBytes, EMPTY_BYTES, type ByteReader, type TableEntry } from "../../base/index.ts";
import { PageCursor } from "./page-cursor.ts";
import { PageTree } from "./page-tree.ts";

/** The first byte of a before-image. */
const ABSENT = 0;
const PRESENT = 1;

/**
 * One pass over the rows that a tree had at one moment. It reads the live tree. A change ahead of the cursor saves the
 * row's before-image, which is dropped once the cursor has passed it.
 */
export class BeforeImageScan {
  readonly #tree: PageTree;
  readonly #images = new PageTree();
  readonly #scratch = new ByteWriter();
  /** Where the cursors open again after a change. Undefined: all rows have been read. */
  #from: Uint8Array | undefined = EMPTY_BYTES;
  #cursors: { readonly rows: PageCursor; readonly images: PageCursor } | undefined;
  /** The next entry of each cursor. */
  #row: TableEntry | undefined;
  #image: TableEntry | undefined;

  constructor(tree: PageTree) {
    this.#tree = tree;
  }

  beforeChange(key: Uint8Array): void {
    if (this.#cursors !== undefined) this.#closeCursors();
    if (this.#from === undefined || compareBytes(key, this.#from) < 0 || this.#images.get(key) !== undefined) return;
    const row = this.#tree.get(key);
    const image = this.#scratch.restart();
    if (row === undefined) image.u8(ABSENT);
    else image.u8(PRESENT).rest(row);
    this.#images.set(key, image.view());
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
      if (order < 0 || entry.row.u8() === PRESENT) return entry;
    }
  }

  #openCursors(from: Uint8Array): { readonly rows: PageCursor; readonly images: PageCursor } {
    const [rows, images] = [new PageCursor(this.#tree.root, { from }), new PageCursor(this.#images.root, { from })];
    this.#row = rows.next().value;
    this.#image = images.next().value;
    this.#cursors = { rows, images };
    return this.#cursors;
  }

  #closeCursors(): void {
    const from = (this.#order() < 0 ? this.#row : this.#image)?.key.rest();
    this.#from = from;
    this.#cursors = undefined;
    if (from === undefined) return this.#images.clear();
    const passed = Array.from(new PageCursor(this.#images.root, { to: from }), ({ key }) => key.rest());
    for (const key of passed) this.#images.delete(key);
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
