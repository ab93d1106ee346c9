import { expect, test } from "bun:test";
import { createPrng, type Prng } from "../../../base/index.ts";
import { compileFilter, InvalidFilter } from "./filter.ts";
import { list, map, number, object, string, stringMap, strings, boolean } from "./shape.ts";

const node = object({ Node: string, Address: string, Meta: stringMap });
const service = object({
  ID: string,
  Service: string,
  Port: number,
  Tags: strings,
  Meta: stringMap,
  EnableTagOverride: boolean,
  Weights: object({ Passing: number }),
  TaggedAddresses: map(object({ Address: string })),
});
const SHAPE = object({ Node: node, Service: service, Checks: list(object({ CheckID: string, Status: string })) });
const ROW = {
  Node: { Node: "n1", Address: "10.0.0.1", Meta: { os: "linux", "external-source": "nomad" } },
  Service: {
    ID: "web1",
    Service: "web",
    Port: 8080,
    Tags: ["v2", "a b"],
    Meta: { version: "2" },
    EnableTagOverride: true,
    Weights: { Passing: 1 },
    TaggedAddresses: { lan: { Address: "10.0.0.1" } },
  },
  Checks: [
    { CheckID: "serfHealth", Status: "passing" },
    { CheckID: "service:web1", Status: "critical" },
  ],
};

test("the filters that clients send are supported", () => {
  for (const [filter, isWanted] of [
    ["Node.Node == n1 or Node.Node == baz", true],
    ["Node.Address == `10.0.0.1`", true],
    ["Service.ID == ``", false],
    ['Node.Meta["external-source"] == "nomad"', true],
    ["Service.Port==8080", true],
    ["Service.Port != 8080", false],
    ["v2 in Service.Tags and buzz in Service.Tags", false],
    ['Service.Tags contains "a b"', true],
    ["Node.Meta.os != windows", true],
    ["Node.Meta.os == linux and Service.Meta.version == 2", true],
    ["Service.EnableTagOverride == true", true],
    ["Service.Weights.Passing == 1", true],
    ["Service.TaggedAddresses.lan.Address == `10.0.0.1`", true],
    ["Service.TaggedAddresses.wan.Address == `10.0.0.1`", false],
    ["not (Checks.Status == warning) and Service.Service matches `^w.b$`", true],
    ["Service.Service not matches `^w`", false],
    ["we in Service.Service", true],
  ] as const) {
    expect([filter, compileFilter(filter, SHAPE)(ROW)]).toEqual([filter, isWanted]);
  }
});

test("a missing map key is not an error", () => {
  for (const [filter, isWanted] of [
    ["Node.Meta.none == a", false],
    ["Node.Meta.none != a", true],
    ["a in Node.Meta.none", false],
    ["a not in Node.Meta.none", true],
    ["Node.Meta.none is empty", true],
    ["Node.Meta.none is not empty", false],
    ["Node.Meta.none matches a", true],
    ["Node.Meta.none not matches a", true],
    ["Node.Meta is empty", false],
    ["os in Node.Meta", true],
    ["Node.Meta not contains os", false],
  ] as const) {
    expect([filter, compileFilter(filter, SHAPE)(ROW)]).toEqual([filter, isWanted]);
  }
});

test("a selector through a list is true if one element matches, and false without elements", () => {
  const isBad = compileFilter("Checks.Status != passing", SHAPE);
  expect([isBad(ROW), isBad({ ...ROW, Checks: [] }), isBad({ ...ROW, Checks: ROW.Checks.slice(0, 1) })]).toEqual([
    true,
    false,
    false,
  ]);
  expect(compileFilter("Checks is empty", SHAPE)({ Checks: [] })).toBe(true);
});

test("a filter that is invalid, or names unknown fields, is rejected", () => {
  for (const filter of [
    "",
    "Node.Node",
    "Node.Node == my-node",
    "Node.Node == a b",
    "Nope == a",
    "Node.Node.Deep == a",
    "Node == a",
    "Service.Port == many",
    "Service.Port contains 8",
    "Service.EnableTagOverride == maybe",
    "Node.Node is empty",
    "Service.Tags == v2",
    "Service.Tags matches v2",
    "Service.Service matches `(`",
    "constructor == a",
    "Node.Node == a and",
    "(Node.Node == a",
    "`a` == Node.Node",
    `${"(".repeat(5000)}Node.Node == a`,
  ]) {
    expect(() => compileFilter(filter, SHAPE)).toThrow(InvalidFilter);
  }
});

type Tree =
  | { readonly kind: "and" | "or"; readonly left: Tree; readonly right: Tree }
  | { readonly kind: "not"; readonly inner: Tree }
  | { readonly kind: "is"; readonly name: string; readonly value: string };

test("operator precedence follows the grammar (seed 3)", () => {
  const prng = createPrng(3);
  const shape = object({ a: string, b: string });
  for (let round = 0; round < 2000; round += 1) {
    const tree = randomTree(prng, 4);
    const row = { a: prng.pick(["x", "y"]), b: prng.pick(["x", "y"]) };
    const filter = write(tree, 0);
    expect([filter, row, compileFilter(filter, shape)(row)]).toEqual([filter, row, holds(tree, row)]);
  }
});

function randomTree(prng: Prng, depth: number): Tree {
  const kind = depth === 0 ? "is" : prng.pick(["and", "or", "not", "is"] as const);
  if (kind === "is") return { kind, name: prng.pick(["a", "b"]), value: prng.pick(["x", "y"]) };
  if (kind === "not") return { kind, inner: randomTree(prng, depth - 1) };
  return { kind, left: randomTree(prng, depth - 1), right: randomTree(prng, depth - 1) };
}

/** With no more parentheses than are needed: `or` binds weakest, `not` strongest. */
function write(tree: Tree, strength: number): string {
  if (tree.kind === "is") return `${tree.name} == ${tree.value}`;
  if (tree.kind === "not") return `not ${write(tree.inner, 2)}`;
  const own = tree.kind === "or" ? 0 : 1;
  const both = `${write(tree.left, own)} ${tree.kind} ${write(tree.right, own)}`;
  return own < strength ? `(${both})` : both;
}

function holds(tree: Tree, row: Readonly<Record<string, string>>): boolean {
  if (tree.kind === "is") return row[tree.name] === tree.value;
  if (tree.kind === "not") return !holds(tree.inner, row);
  const [left, right] = [holds(tree.left, row), holds(tree.right, row)];
  return tree.kind === "and" ? left && right : left || right;
}
