import { expect, test } from "bun:test";
import { seedsOf } from "../../../test/fuzz.ts";
import { createPrng, utf8 } from "../../base/index.ts";
import { createKonsulFsm } from "../index.ts";
import { answersOf } from "../testing/answers.ts";
import { applyNext } from "../testing/log.ts";
import { checkDefinition } from "./check-row.ts";
import { redactedCheckOf, withoutSecrets } from "./copied-rows.ts";
import { checkInput, instanceInput, nodeInput, registration } from "./registry-input.ts";
import { randomRegistryCommand } from "../testing/registry-commands.ts";

/** Follows a state as the copy of a machine does. */
function follow(source) {
  const copy = createKonsulFsm({ watchWindow: 1 });
  const names = ["nodes", "instances", "checks", "marks"] as const;
  let changed = Object.fromEntries(names.map((name) => [name, new Set<string>()]));
  copy.takeRows({ index: source.stateIndex, rows: [...source.registry.rows.all()], isWhole: true });
  source.registry.onChange((change) => {
    for (const key of change.nodes) changed.nodes.add(key);
    for (const { key } of change.instances) changed.instances.add(key);
    for (const { key } of change.checks) changed.checks.add(key);
    for (const mark of change.marks.keys()) changed.marks.add(mark);
  });
  const catchUp = () => {
    const rows = [...source.registry.rows.changed(changed)];
    changed = Object.fromEntries(names.map((name) => [name, new Set<string>()]));
    copy.takeRows({ index: source.stateIndex, rows, isWhole: false });
  };
  return { copy, catchUp };
}

test("a copy that takes each changed row gives the answers of its source", () => {
  for (const seed of seedsOf(8)) {
    const prng = createPrng(seed);
    const source = createKonsulFsm();
    applyNext(source, { kind: "registry-convert" });
    for (let count = prng.between(0, 20); count > 0; count -= 1) applyNext(source, randomRegistryCommand(prng));
    const { copy, catchUp } = follow(source);
    for (let round = 0; round < 10; round += 1) {
      for (let count = prng.between(0, 10); count > 0; count -= 1) applyNext(source, randomRegistryCommand(prng));
      catchUp();
      const [is, wanted] = [answersOf(copy), answersOf(source)];
      expect([seed, round, is.stateIndex, is.registry, is.services]).toEqual([
        seed,
        round,
        wanted.stateIndex,
        wanted.registry,
        wanted.services,
      ]);
    }
  }
});

test("a copy has no headers, bodies and commands of checks, and the beginning of their outputs", () => {
  const source = createKonsulFsm();
  const definition = checkDefinition({
    kind: "http",
    target: "http://a/",
    headers: [["Authorization", ["SECRET"]]],
    body: "SECRET",
    args: ["SECRET"],
  });
  const check = checkInput("c", { definition, serviceId: "web", output: "x".repeat(9000), status: "passing" });
  applyNext(source, registration(nodeInput("n"), { service: instanceInput("web"), checks: [check] }));
  const { copy } = follow(source);
  expect(copy.registry.checkOn("n", "c")).toMatchObject({
    definition: { kind: "http", target: "http://a/", headers: [], body: "", args: [] },
    output: "x".repeat(256),
  });
  expect(JSON.stringify(answersOf(copy))).not.toContain("SECRET");
});

test("a copy knows the rights of a token from its rows alone, and loses them with those", () => {
  const source = createKonsulFsm();
  const rule = { resource: "service", match: { kind: "prefix", pattern: "" }, capabilities: ["read"] } as const;
  const secretHash = "a".repeat(64);
  applyNext(source, { kind: "acl-policy-set", name: "p", description: "", rules: [rule] });
  applyNext(source, { kind: "acl-policy-set", name: "q", description: "", rules: [rule] });
  const token = { accessor: "t", secretHash, description: "", expiresAt: 0 };
  applyNext(source, { kind: "acl-token-create", ...token, policies: ["p"] });
  const copy = createKonsulFsm();
  const take = () => copy.takeRows({ index: source.stateIndex, rows: source.acl.rowsFor("t"), isWhole: false });
  take();
  expect(copy.acl.identify(secretHash)).toEqual(source.acl.identify(secretHash));
  expect([...copy.acl.policyNames()]).toEqual(["p"]);
  applyNext(source, { kind: "acl-token-delete", accessor: "t" });
  take();
  expect(copy.acl.identify(secretHash)).toBeUndefined();
  expect(copy.kv.get(utf8("a"))).toBeUndefined();
});

test("secrets are removed from a catalog check's definition in any spelling, and text that is no JSON is dropped", () => {
  const extraOf = (extra) => withoutSecrets({ definition: checkDefinition({ kind: "http" }), extra }).extra;
  const secrets = { Header: { a: ["SECRET"] }, BODY: "SECRET", script_args: ["SECRET"], ScriptArgs: ["SECRET"] };
  expect(extraOf(JSON.stringify({ Definition: { HTTP: "http://a/", ...secrets } }))).toBe(
    '{"Definition":{"HTTP":"http://a/"}}',
  );
  expect(extraOf('{"Body": "SECRET"')).toBe("");
  // It would be written with 21 digits.
  expect(extraOf("1e20")).toBe("");
});

test.each([
  [{ Header: { a: ["SECRET"] } }, true],
  [{ body: "x" }, true],
  [{ ScriptArgs: ["SECRET"] }, true],
  [{ Header: {}, Body: "", Args: [], Method: '"Body":"x"' }, false],
])("the copy of a catalog check with %j is marked as redacted: %p", (fields, isMarked) => {
  const source = createKonsulFsm();
  const extra = JSON.stringify({ Definition: { HTTP: "http://a/", ...fields } });
  applyNext(source, registration(nodeInput("n"), { checks: [checkInput("c", { extra })] }));
  const marked = (isPublic) => [...source.registry.rows.all(isPublic)].flatMap((row) => redactedCheckOf(row)?.id ?? []);
  expect([marked(false), marked(true)]).toEqual([isMarked ? ["c"] : [], []]);
  // Otherwise an agent would register the check again and again, without its secrets.
  const [cached, whole] = [follow(source).copy, source].map((fsm) => withoutSecrets(fsm.registry.checkOn("n", "c")));
  expect(cached).toEqual(whole);
});
