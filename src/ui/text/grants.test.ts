import { expect, test } from "bun:test";
import { changedGrants, grantListOf, NEW_GRANT } from "./grants.ts";

const GRANTS = {
  policies: ["a", "b"],
  roles: ["ops"],
  service_identities: [{ name: "web", datacenters: ["dc1", "dc2"] }],
  node_identities: [{ name: "app-1", datacenter: "dc2" }],
  templated_policies: [{ template: "builtin/dns", name: "", datacenters: [] }],
};

test("a form saves grants as it read them", () => {
  expect(changedGrants([], grantListOf(GRANTS), "dc1")).toEqual(GRANTS);
});

test("only changed lists are sent, an emptied one too", () => {
  const before = grantListOf(GRANTS);
  const after = before.filter(({ kind }) => kind !== "role");
  expect(changedGrants(before, after, "dc1")).toEqual({ roles: [] });
  expect(changedGrants([], [{ ...NEW_GRANT, name: "a" }], "dc1")).toEqual({ policies: ["a"] });
});
