import { createPrng } from "../../base/index.ts";
import type { Bounds } from "./requests.ts";

/** Bounds are Latin-1 strings, which sort like their bytes. This one sorts after all of them. */
const UNBOUNDED = "\u0100";

interface Range {
  readonly from: string;
  readonly to: string;
}

interface Node<Value> extends Range {
  readonly values: Set<Value>;
  readonly priority: number;
  /** The highest `to` in this subtree. */
  toMax: string;
  left: Node<Value> | undefined;
  right: Node<Value> | undefined;
}

/** Finds the ranges that contain a key, in logarithmic time for each one found. It is an interval tree on a treap. */
export class RangeIndex<Value> {
  readonly #prng = createPrng(1);
  #root: Node<Value> | undefined;

  get isEmpty(): boolean {
    return this.#root === undefined;
  }

  /** Returns the function that removes the value. */
  add(bounds: Bounds, value: Value): () => void {
    const range = { from: textOf(bounds.from), to: bounds.to === undefined ? UNBOUNDED : textOf(bounds.to) };
    const node = find(this.#root, range) ?? this.#insert(range);
    node.values.add(value);
    return () => {
      if (node.values.delete(value) && node.values.size === 0) this.#root = without(this.#root, node);
    };
  }

  forEachContaining(key: Uint8Array, visit: (value: Value) => void): void {
    visitContaining(this.#root, textOf(key), visit);
  }

  forEach(visit: (value: Value) => void): void {
    visitAll(this.#root, visit);
  }

  #insert({ from, to }: Range): Node<Value> {
    const priority = this.#prng.between(0, 2 ** 30);
    const node = { from, to, values: new Set<Value>(), priority, toMax: to, left: undefined, right: undefined };
    const [below, above] = split(this.#root, node);
    this.#root = join(join(below, node), above);
    return node;
  }
}

type Tree<Value> = Node<Value> | undefined;

function visitContaining<Value>(tree: Tree<Value>, key: string, visit: (value: Value) => void): void {
  for (let node = tree; node !== undefined && key < node.toMax; node = node.right) {
    visitContaining(node.left, key, visit);
    if (key < node.from) return;
    if (key < node.to) for (const value of node.values) visit(value);
  }
}

function visitAll<Value>(tree: Tree<Value>, visit: (value: Value) => void): void {
  for (let node = tree; node !== undefined; node = node.right) {
    visitAll(node.left, visit);
    for (const value of node.values) visit(value);
  }
}

function find<Value>(tree: Tree<Value>, range: Range): Tree<Value> {
  if (tree === undefined || (tree.from === range.from && tree.to === range.to)) return tree;
  return find(isBelow(range, tree) ? tree.left : tree.right, range);
}

function without<Value>(tree: Tree<Value>, node: Node<Value>): Tree<Value> {
  if (tree === undefined || tree === node) return join(node.left, node.right);
  return isBelow(node, tree)
    ? link(tree, without(tree.left, node), tree.right)
    : link(tree, tree.left, without(tree.right, node));
}

function split<Value>(tree: Tree<Value>, at: Range): readonly [below: Tree<Value>, above: Tree<Value>] {
  if (tree === undefined) return [undefined, undefined];
  const isLeft = isBelow(at, tree);
  const [below, above] = split(isLeft ? tree.left : tree.right, at);
  return isLeft ? [below, link(tree, above, tree.right)] : [link(tree, tree.left, below), above];
}

function join<Value>(below: Tree<Value>, above: Tree<Value>): Tree<Value> {
  if (below === undefined || above === undefined) return below ?? above;
  return below.priority > above.priority
    ? link(below, below.left, join(below.right, above))
    : link(above, join(below, above.left), above.right);
}

function link<Value>(node: Node<Value>, left: Tree<Value>, right: Tree<Value>): Node<Value> {
  node.left = left;
  node.right = right;
  node.toMax = node.to;
  for (const child of [left, right]) if (child !== undefined && child.toMax > node.toMax) node.toMax = child.toMax;
  return node;
}

function isBelow(a: Range, b: Range): boolean {
  return a.from < b.from || (a.from === b.from && a.to < b.to);
}

function textOf(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString("latin1");
}
