// Tools such as Terraform store the IDs of policies.
import { afterEach, expect, test } from "bun:test";
import { stopAgents } from "../../api/agent.ts";
import { policyOf, startConsul } from "./consul.ts";
import { startTarget } from "./target.ts";

afterEach(stopAgents);

test("a policy keeps its ID, or is named", async () => {
  const [shop, namesake] = [policyOf("shop", []), policyOf("namesake", [])];
  const consul = await startConsul({ policy: [shop, namesake] });
  const { ask, migrate } = await startTarget(consul);
  const idOf = async (name) => (await ask(`GET /v1/acl/policy/name/${name}`)).body.ID;
  const named = async () => {
    const { code, differences } = await migrate();
    expect(code).toBe(0);
    return differences.find((line) => line.includes("another ID")).replace(/.*: /, "");
  };
  await ask("PUT /v1/acl/policy", { Name: "namesake" });
  expect(await named()).toBe('"namesake"');
  expect(await idOf("shop")).toBe(shop.ID);

  // The copy under the former name stays, and has the ID.
  shop.Name = "store";
  expect(await named()).toBe('"namesake", "store"');
  expect(await idOf("shop")).toBe(shop.ID);
  expect(await idOf("store")).not.toBe(shop.ID);
});
