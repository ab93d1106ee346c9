import { describe, expect, spyOn, test } from "bun:test";
import { seedsOf } from "../../../test/fuzz.ts";
import {
  createPrng,
  utf8,
  type FrozenTable,
  type KeyRange,
  type Prng,
  type Table,
  type TableEntry,
  type TableScan,
} from "../../base/index.ts";
import { keyAfter, prefixEnd } from "./byte-keys.ts";
import { checkPageTree } from "../testing/page-check.ts";
import { PAGE_BYTES } from "./page.ts";
import { PageCursor } from "./page-cursor.ts";
import { Inner, type Node } from "./page-nodes.ts";
import { createPageTable } from "./page-table.ts";
import { PageTree } from "./page-tree.ts";
import { createSortedArrayTable } from "../testing/sorted-array-table.ts";

const hex = (key: Uint8Array): string => Buffer.from(key).toString("hex");

function listed(entries: Iterable<TableEntry>): readonly string[] {
  return [...entries].map(({ key, row }) => `${hex(key.rest())}=${Bun.hash(row.rest())}`);
}

/** How keys and rows of a run look: what makes pages split, join and overflow differs. */
interface Shape {
  readonly name: string;
  readonly steps: number;
  readonly key: (prng: Prng, step: number) => Uint8Array;
  readonly rowBytes: (prng: Prng) => number;
}

const fewBytes = (prng: Prng, min: number, max: number): Uint8Array =>
  Uint8Array.from({ length: prng.between(min, max) }, () => prng.pick([0, 1, 0x7f, 0x80, 0xff]));
const short = (prng: Prng): number => prng.between(0, 120);
const any = (prng: Prng): number => prng.pick([0, 1, 100, 1023, 1024, 1025, 3000, 4096, 70_000]);

const SHAPES: readonly Shape[] = [
  { name: "few short keys", steps: 3000, key: (prng) => fewBytes(prng, 0, 4), rowBytes: short },
  {
    name: "keys with a long common prefix",
    steps: 2500,
    key: (prng) => utf8(`${"shared/".repeat(20)}${prng.between(0, 1500)}`),
    rowBytes: short,
  },
  { name: "ascending keys", steps: 2500, key: (_, step) => utf8(String(step).padStart(8, "0")), rowBytes: short },
  {
    name: "descending keys",
    steps: 2500,
    key: (_, step) => utf8(String(99_999 - step).padStart(8, "0")),
    rowBytes: short,
  },
  { name: "rows of any size", steps: 1500, key: (prng) => fewBytes(prng, 1, 4), rowBytes: any },
  {
    name: "keys of any size",
    steps: 1200,
    key: (prng) => new Uint8Array(prng.pick([254, 255, 256, 1000, 4096, 5000])).fill(prng.between(0, 60), 200),
    rowBytes: any,
  },
];

function taken(view: IterableIterator<TableEntry>, count: number): readonly TableEntry[] {
  const entries: TableEntry[] = [];
  while (entries.length < count) {
    const next = view.next();
    if (next.done === true) break;
    entries.push(next.value);
  }
  return entries;
}

/** Each entry is read at once, as it is valid only until the next change. */
function scanned(scan: TableScan, count = Infinity): readonly string[] {
  const lines: string[] = [];
  while (lines.length < count) {
    const entry = scan.next();
    if (entry === undefined) break;
    lines.push(...listed([entry]));
  }
  return lines;
}

class Run {
  readonly prng: Prng;
  readonly shape: Shape;
  readonly tree = new PageTree();
  readonly pages = createPageTable(this.tree);
  readonly array = createSortedArrayTable();
  readonly known: Uint8Array[] = [];
  readonly #frozen: (readonly [FrozenTable, FrozenTable])[] = [];
  readonly #views: {
    readonly view: IterableIterator<TableEntry>;
    readonly wanted: readonly string[];
    seen: string[];
  }[] = [];
  readonly #scans: { readonly scan: TableScan; readonly wanted: readonly string[]; seen: string[] }[] = [];

  constructor(shape: Shape, seed: number) {
    this.shape = shape;
    this.prng = createPrng(seed);
  }

  step(step: number, deletes: number): void {
    const { prng, pages, array } = this;
    const isKnown = this.known.length > 0 && prng.chance(0.3 + deletes / 2);
    const key = isKnown ? prng.pick(this.known) : this.shape.key(prng, step);
    if (prng.chance(deletes)) {
      expect(pages.delete(key)).toBe(array.delete(key));
    } else {
      const row = new Uint8Array(this.shape.rowBytes(prng)).fill(step);
      // Some writers read first, as the state machine does.
      if (prng.chance(0.5)) pages.get(key);
      if (prng.chance(0.1)) this.#changeBeside(key, row);
      pages.set(key, row.slice());
      array.set(key, row);
      if (!isKnown) this.known.push(key);
    }
    expect(pages.size).toBe(array.size);
    const [found, wanted] = [pages.get(key)?.rest(), array.get(key)?.rest()].map((row) => row && Bun.hash(row));
    expect(found).toBe(wanted);
    if (prng.chance(0.02)) this.compare();
    if (prng.chance(0.01)) this.freeze();
    for (const { view, seen } of this.#views)
      if (prng.chance(0.2)) seen.push(...listed(taken(view, prng.between(1, 9))));
    if (prng.chance(0.01)) this.#scans.push({ scan: pages.scan(), wanted: listed(array.range({})), seen: [] });
    for (const { scan, seen } of this.#scans) if (prng.chance(0.1)) seen.push(...scanned(scan, prng.between(1, 9)));
  }

  compare(): void {
    const range = this.#range();
    expect(listed(this.pages.range(range))).toEqual(listed(this.array.range(range)));
    checkPageTree(this.tree);
  }

  freeze(): void {
    const wanted = listed(this.array.range({}));
    const [frozen, array] = [this.pages.freeze(), this.array.freeze()];
    this.#views.push({ view: frozen.rows(), wanted, seen: [] });
    this.#frozen.push([frozen, array]);
    for (const pair of this.#frozen) this.#comparePlaces(pair);
  }

  #comparePlaces([frozen, array]: readonly [FrozenTable, FrozenTable]): void {
    const { prng, known, shape } = this;
    const key = prng.chance(0.5) && known.length > 0 ? prng.pick(known) : shape.key(prng, prng.between(0, 4000));
    expect(frozen.placeOf(key)).toBe(array.placeOf(key));
    for (const range of [{ from: key }, { to: key }, { from: key, to: shape.key(prng, prng.between(0, 4000)) }])
      for (const measure of ["rows", "bytes"]) expect(frozen.sumOf(range, measure)).toBe(array.sumOf(range, measure));
    for (const place of [0, prng.between(0, array.size), array.size - 1, array.size]) {
      const [found, wanted] = [frozen, array].map((view) => view.keyAt(place)?.rest());
      expect(found && hex(found)).toBe(wanted && hex(wanted));
    }
  }

  end(): void {
    for (const { view, wanted, seen } of this.#views) expect([...seen, ...listed(view)]).toEqual([...wanted]);
    for (const { scan, wanted, seen } of this.#scans) {
      expect([scan.size, ...seen, ...scanned(scan)]).toEqual([wanted.length, ...wanted]);
      scan.release();
    }
    for (const reverse of [false, true]) {
      expect(listed(this.pages.range({ reverse }))).toEqual(listed(this.array.range({ reverse })));
    }
  }

  /** Another change between the search for a key and its write. */
  #changeBeside(key: Uint8Array, row: Uint8Array): void {
    const { prng } = this;
    const near = taken(this.pages.range({ from: key }), 3).map((entry) => entry.key.rest());
    const other = prng.pick([...near, keyAfter(key)]);
    if (prng.chance(0.3)) this.pages.get(other);
    for (const table of [this.pages, this.array])
      if (row.length % 2 === 0) table.set(other, row);
      else table.delete(other);
    this.known.push(other);
  }

  #range(): KeyRange {
    const { prng } = this;
    const bound = (): Uint8Array =>
      prng.chance(0.5) && this.known.length > 0 ? prng.pick(this.known) : this.shape.key(prng, prng.between(0, 4000));
    return {
      ...(prng.chance(0.7) ? { from: bound() } : {}),
      ...(prng.chance(0.7) ? { to: bound() } : {}),
      ...(prng.chance(0.5) ? { reverse: prng.chance(0.8) } : {}),
    };
  }
}

describe("createPageTable()", () => {
  for (const shape of SHAPES) {
    // Each run splits, joins and overflows pages many times over.
    for (const seed of seedsOf(process.env["KONSUL_LONG"] === "1" ? 4 : 1).map((each) => each + 30)) {
      test(`behaves as the sorted array, frozen views and scans included: ${shape.name} (seed ${seed})`, () => {
        const run = new Run(shape, seed);
        for (let step = 0; step < shape.steps; step++) {
          // Mostly growing, then mostly shrinking, then both.
          run.step(step, [0.1, 0.8, 0.4][Math.floor((step * 3) / shape.steps)] ?? 0);
        }
        run.end();
        for (const key of run.known) {
          expect(run.pages.delete(key)).toBe(run.array.delete(key));
          if (run.prng.chance(0.05)) checkPageTree(run.tree);
        }
        expect(run.pages.size).toBe(0);
        checkPageTree(run.tree);
        run.pages.set(utf8("again"), utf8("1"));
        expect(listed(run.pages.range({}))).toHaveLength(1);
      });
    }
  }

  test("append() takes rows in order only, also behind a frozen view, and what follows may be changed (seed 34)", () => {
    const prng = createPrng(34);
    const tree = new PageTree();
    const [pages, array] = [createPageTable(tree), createSortedArrayTable()];
    const frozen: [IterableIterator<TableEntry>, readonly string[]][] = [];
    const scans: [TableScan, readonly string[]][] = [];
    for (let i = 0; i < 3000; i++) {
      const key = utf8(String(i * 10).padStart(7, "0"));
      const row = new Uint8Array(prng.chance(0.02) ? 5000 : prng.between(0, 200)).fill(i);
      const bytes = Uint8Array.of(9, ...key, ...row, 9);
      const after = utf8(String(i * 10 + 5).padStart(7, "0"));
      pages.get(after);
      const cell = { bytes, keyFrom: 1, rowFrom: 1 + key.length, to: bytes.length - 1 };
      expect([pages.append(cell), array.append(cell)]).toEqual([true, true]);
      expect([pages.append(cell), array.append(cell)]).toEqual([false, false]);
      bytes.fill(0);
      // Its place was found before another row came.
      if (i % 7 === 0) for (const table of [pages, array]) table.set(after, row);
      if (i % 500 === 0) frozen.push([pages.freeze().rows(), listed(array.range({}))]);
      if (i % 700 === 0) scans.push([pages.scan(), listed(array.range({}))]);
    }
    checkPageTree(tree);
    expect(listed(pages.range({}))).toEqual(listed(array.range({})));
    for (let i = 0; i < 1000; i++) {
      const key = utf8(String(prng.between(0, 30_000)).padStart(7, "0"));
      const row = new Uint8Array(prng.between(0, 300)).fill(i);
      for (const table of [pages, array]) table.set(key, row);
    }
    checkPageTree(tree);
    expect(listed(pages.range({}))).toEqual(listed(array.range({})));
    for (const [view, wanted] of frozen) expect(listed(view)).toEqual(wanted);
    for (const [scan, wanted] of scans) expect(scanned(scan)).toEqual(wanted);
  });

  test("clear() leaves frozen views and scans alone", () => {
    const pages = createPageTable();
    for (let i = 0; i < 500; i++) pages.set(utf8(`key/${i}`), utf8("row"));
    const [frozen, scan, wanted] = [pages.freeze(), pages.scan(), listed(pages.range({}))];
    const seen = scanned(scan, 100);
    pages.delete(utf8("key/99"));
    pages.clear();
    expect([pages.size, pages.get(utf8("key/1")), [...pages.range({})].length]).toEqual([0, undefined, 0]);
    pages.set(utf8("key/1"), utf8("other"));
    expect(listed(frozen.rows())).toHaveLength(500);
    expect([...seen, ...scanned(scan)]).toEqual([...wanted]);
  });

  for (const rowBytes of [1000, 8000])
    test(`scans do not each copy the rows of ${rowBytes} bytes of a bulk delete`, () => {
      const pages = createPageTable();
      const keys = Array.from({ length: 12_000 }, (_, at) => utf8(String(at).padStart(5, "0")));
      for (const [at, key] of keys.entries()) pages.set(key, new Uint8Array(rowBytes).fill(at));
      const [wanted, scans] = [listed(pages.range({})), [pages.scan(), pages.scan()]];
      const seen = scans.map((scan) => scanned(scan, 10));
      for (const key of keys.slice(5, -5)) pages.delete(key);
      for (const key of [keys[11_999], keys[9000], utf8("later")]) pages.set(key, utf8("new"));
      const rest = scans.map((scan) => Array.from({ length: 11_990 }, () => scan.next()));
      const copied = rest[0].filter(({ row }, at) => row.source !== rest[1][at].row.source);
      expect(copied.length * rowBytes).toBeLessThan(5 * 2 ** 20);
      for (const [at, scan] of scans.entries())
        expect([...seen[at], ...listed(rest[at]), ...scanned(scan)]).toEqual([...wanted]);
    });

  test("a scan that keeps reading never holds frozen pages, however many rows are deleted in all", () => {
    using freeze = spyOn(PageTree.prototype, "freeze");
    const pages = createPageTable();
    const keys = Array.from({ length: 12_000 }, (_, at) => utf8(String(at).padStart(5, "0")));
    for (const [at, key] of keys.entries()) pages.set(key, new Uint8Array(1000).fill(at));
    const [wanted, scan] = [listed(pages.range({})), pages.scan()];
    const seen = [];
    for (const [at, key] of keys.entries()) {
      pages.delete(key);
      if (at % 100 === 99) seen.push(...scanned(scan, 100));
    }
    expect(seen).toEqual([...wanted]);
    expect(freeze).not.toHaveBeenCalled();
  });

  // A row of a key with 100 bytes has 129, and 137 once it was overwritten.
  for (const [order, numberAt] of [
    ["in order", (at: number) => at],
    ["below 100 prefixes", (at: number) => (at % 100) * 200 + Math.floor(at / 100)],
    ["in scattered order", (at: number) => (at * 7919) % 20_000],
  ] as const)
    test(`takes at most 245 bytes for a small key that was written ${order}, and overwritten`, () => {
      const tree = new PageTree();
      const keyOf = (number: number): Uint8Array => utf8(String(number).padStart(20, "0"));
      for (let at = 0; at < 20_000; at++) tree.set(keyOf(numberAt(at)), new Uint8Array(129));
      for (let at = 0; at < 20_000; at++) tree.set(keyOf((at * 611_953) % 20_000), new Uint8Array(137));
      const pagesOf = (node: Node): number =>
        node instanceof Inner
          ? Array.from({ length: node.count }, (_, place) => pagesOf(node.child(place))).reduce((a, b) => a + b, 1)
          : 1;
      expect((pagesOf(tree.root) * PAGE_BYTES) / tree.size).toBeLessThanOrEqual(245);
    });

  for (const rowBytes of [800, 1020])
    test(`pages with a few rows of ${rowBytes} bytes keep hardly any free space`, () => {
      const tree = new PageTree();
      const keyOf = (number: number): Uint8Array => utf8(String(number).padStart(20, "0"));
      for (let at = 0; at < 5000; at++) tree.set(keyOf((at * 7919) % 5000), new Uint8Array(rowBytes));
      checkPageTree(tree);
      const arrays = new Set(Array.from(new PageCursor(tree.root, {}), ({ row }) => row.source));
      const bytes = [...arrays].reduce((sum, array) => sum + array.length, 0);
      expect(bytes / tree.size).toBeLessThan(1.15 * rowBytes);
    });

  test("shuffled insertion gives the same order (seed 35)", () => {
    const prng = createPrng(35);
    const keys = Array.from({ length: 500 }, (_, i) => utf8(`key/${i}`));
    const orders = [keys, keys.toReversed(), keys.toSorted(() => prng.float() - 0.5)];
    const lists = orders.map((order) => {
      const table = createPageTable();
      for (const key of order) table.set(key, utf8("1"));
      return JSON.stringify(listed(table.range({})));
    });
    expect(new Set(lists).size).toBe(1);
  });
});

for (const [name, create] of [
  ["createPageTable()", createPageTable],
  ["createSortedArrayTable()", createSortedArrayTable],
] as const) {
  test(`${name} orders by unsigned bytes, a prefix first, and a released view is empty`, () => {
    const table: Table = create();
    for (const key of [[0xff], [0x7f], [0x80], [0x7f, 0], [0]]) table.set(Uint8Array.from(key), utf8("1"));
    const keysOf = (range: KeyRange): readonly string[] => [...table.range(range)].map(({ key }) => hex(key.rest()));
    expect(keysOf({})).toEqual(["00", "7f", "7f00", "80", "ff"]);
    expect(keysOf({ reverse: true, from: Uint8Array.of(0x7f), to: Uint8Array.of(0x80) })).toEqual(["7f00", "7f"]);
    const frozen = table.freeze();
    expect(frozen.size).toBe(5);
    const scan = table.scan();
    scan.release();
    expect(scan.next()).toBeUndefined();
    frozen.release();
    expect([...frozen.rows()]).toEqual([]);
    expect([frozen.size, frozen.placeOf(Uint8Array.of(0xff)), frozen.keyAt(0)]).toEqual([0, 0, undefined]);
    expect([...create().range({ reverse: true })]).toEqual([]);
    expect(keysOf({ from: Uint8Array.of(0x90), to: Uint8Array.of(0x10) })).toEqual([]);
  });
}

describe("byte keys", () => {
  test("prefixEnd() is the first key behind the prefix", () => {
    expect(prefixEnd(utf8("a/"))).toEqual(utf8("a0"));
    expect(prefixEnd(Uint8Array.of(1, 0xff, 0xff))).toEqual(Uint8Array.of(2));
    expect(prefixEnd(Uint8Array.of(0xff, 0xff))).toBeUndefined();
    expect(prefixEnd(new Uint8Array(0))).toBeUndefined();
    const prefix = Buffer.from("a/");
    expect(prefixEnd(prefix)).toEqual(utf8("a0"));
    expect(prefix.toString()).toBe("a/");
  });

  test("keyAfter() is the smallest greater key", () => {
    expect(keyAfter(utf8("a"))).toEqual(Uint8Array.of(0x61, 0));
  });
});
