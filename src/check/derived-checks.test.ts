import { expect, test } from "bun:test";
import { checkDefinition, checkInput } from "../fsm/index.ts";
import { aliasResult, sessionResult } from "./derived-checks.ts";

const check = (id, fields) => ({ ...checkInput(id, fields), node: "n1", service: "" });

test.each([
  ["db", "critical"],
  ["db", "warning"],
  ["", "critical"],
])("an alias of '%s' that is %s tells nothing else about its checks", (target, status) => {
  const checks = [check("secret-id", { name: "secret-name", notes: "secret-notes", output: "secret-output", status })];
  const registry = { instanceOn: () => ({ checks }), checksOn: () => checks };
  const result = aliasResult(registry, check("alias", { definition: checkDefinition({ kind: "alias", target }) }));
  expect(result.status).toBe(status);
  expect(result.output).not.toContain("secret");
});

test("a session check does not tell the session's ID", () => {
  const sessions = { on: () => [{ id: "secret-id", row: { name: "leader" } }] };
  const row = check("held", { definition: checkDefinition({ kind: "session", target: "leader" }) });
  expect(sessionResult(sessions, row)).toEqual({ status: "passing", output: "Session 'leader' in force" });
});
