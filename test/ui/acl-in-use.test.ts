import { describe, expect, test } from "bun:test";
import { gateway } from "../api/etcd/users.ts";
import { requires } from "../requires.ts";
import { aclAdmin, button, field, press, RULES } from "./acl-admin.ts";
import { BROWSER, faultsOf, sees } from "./browser.ts";

describe.if(requires(BROWSER))("the Access page says what the API will do", () => {
  const admin = aclAdmin();
  const bind = async (type: string, name: string) =>
    (await admin.call("POST /acl/binding-rules", { auth_method: "people", bind_type: type, bind_name: name })).id;

  test("a policy in use lists its users with links, and offers Delete only when none is left", async () => {
    await admin.call("PUT /acl/policies/used", { rules: RULES });
    const { accessor_id: id } = await admin.call("POST /acl/tokens", { description: "holder", policies: ["used"] });
    await admin.call("PUT /acl/roles/ops", { policies: ["used"] });
    const rule = await bind("policy", "used");
    const page = await admin.open("?view=policies", { width: 390, isDark: true });
    await press(page, "Delete policy used");
    await page.locator(".dialog").getByRole("link", { name: "holder" }).click();
    await button(page, "Edit token holder").waitFor();
    await page.goBack();
    await press(page, "Delete policy used");
    for (const [text, path] of [
      ["1 token: holder", `tokens/${id}`],
      ["1 role: ops", "roles/ops"],
      ["1 binding rule: of people", `binding-rules/${rule}`],
    ]) {
      await sees(page, text);
      expect([await button(page, "Delete").count(), await faultsOf(page)]).toEqual([0, []]);
      await admin.call(`DELETE /acl/${path}`);
      await page.getByText(text).waitFor({ state: "detached" });
    }
    await press(page, "Delete it…");
    await press(page, "Delete");
    await sees(page, "Deleted policy used");
  });

  test("a role that a binding rule names offers no Delete, and one that it may name gets a warning", async () => {
    for (const name of ["admins", "team-a"]) await admin.call(`PUT /acl/roles/${name}`, { policies: ["config"] });
    await bind("role", "Admins");
    await bind("role", "team-${value.sub}");
    const page = await admin.open("?view=roles");
    await press(page, "Delete role admins");
    await sees(page, "1 binding rule: of people");
    expect(await button(page, "Delete").count()).toBe(0);
    await page.keyboard.press("Escape");
    await page.locator('[aria-label="Delete role admins"]:focus').waitFor();
    await press(page, "Delete role team-a");
    await sees(page, "Logins through people may get it as team-${value.sub}");
    await press(page, "Delete");
    await sees(page, "Deleted role team-a");
  });

  test("a token's own policy is not called unused if a binding rule names it", async () => {
    for (const name of ["bound", "free"]) {
      await admin.call(`PUT /acl/policies/${name}`, { rules: RULES, description: `For ${name}` });
      await admin.call("POST /acl/tokens", { description: name, policies: [name] });
    }
    await bind("policy", "bound");
    const page = await admin.open("");
    await press(page, "Delete token free");
    await sees(page, "is deleted too");
    await press(page, "Cancel");
    await press(page, "Delete token bound");
    expect(await page.locator(".dialog").innerText()).not.toContain("is deleted too");
  });

  test("etcd's role is shown and found by its name, and can be added again after its deletion", async () => {
    const etcd = gateway(admin.node.etcd, admin.secret);
    await etcd.done("auth/role/add", { name: "App.RW" });
    await etcd.done("auth/user/add", { name: "ann", options: { no_password: true } });
    await etcd.done("auth/user/grant", { user: "ann", role: "App.RW" });
    const page = await admin.open("");
    for (const words of ["app.rw", "role:App.RW", "policy:App.RW"]) {
      await page.goto(`${admin.node.url}/ui/access?q=${words}`);
      await sees(page, "role App.RW (etcd)");
    }
    await page.getByRole("link", { name: "Roles" }).click();
    await press(page, "Delete role App.RW (etcd)");
    await sees(page, "is deleted too");
    await press(page, "Delete");
    await sees(page, "Deleted role App.RW");
    await etcd.done("auth/role/add", { name: "App.RW" });
  });

  test("a check stops saying allowed when the token expires", async () => {
    const token = await admin.call("POST /acl/tokens", { description: "brief", policies: ["config"], ttl: "1h" });
    const page = await admin.open(`?view=check&token=${token.accessor_id}&name=config/a`);
    await sees(page, "read: allowed");
    await page.route("**/cluster/attention", async (route) => {
      const json = { ...(await (await route.fetch()).json()), now: new Date(Date.now() + 3_600_000).toISOString() };
      await route.fulfill({ json });
    });
    await sees(page, "Everything is denied. The token expired");
    expect(await page.getByText("read: allowed").count()).toBe(0);
    await page.unrouteAll({ behavior: "ignoreErrors" });
  });

  test("the rule of a check's remedy works in the policy form", async () => {
    await admin.call("PUT /acl/policies/mended", { rules: RULES });
    const { accessor_id: id } = await admin.call("POST /acl/tokens", { description: "app", policies: ["mended"] });
    const page = await admin.open(`?view=check&token=${id}&name=a:b/c`);
    const denial = page
      .getByRole("group", { name: "The key a:b/c" })
      .getByRole("listitem")
      .filter({ hasText: /^write: denied/ });
    const [rule] = /kv:exact:\S+:write/.exec(await denial.innerText());
    await page.getByRole("link", { name: "Policies" }).click();
    await press(page, "Edit policy mended");
    await field(page, "Rules").fill(`${await field(page, "Rules").inputValue()}\n${rule}`);
    await press(page, "Save policy");
    await sees(page, "Saved policy mended");
    await press(page, "New policy…");
    await field(page, "Name").fill("of-consul");
    await field(page, "Format").selectOption("Consul");
    await field(page, "Rules").fill('key "a" { policy = "write" }');
    await press(page, "Save policy");
    await sees(page, "Saved policy of-consul");
    await page.goBack();
    await sees(page, "write: allowed");
  });
});
