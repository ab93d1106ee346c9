import { describe, expect, test } from "bun:test";
import type { Page } from "playwright-core";
import { requires } from "../requires.ts";
import { aclAdmin, button, field, press, RULES } from "./acl-admin.ts";
import { BROWSER, faultsOf, sees } from "./browser.ts";

/** The agent applies the page's next write, but the response is lost. */
async function loseResponse(page: Page) {
  let isLost = false;
  await page.route("**/acl/**", async (route) => {
    if (isLost || route.request().method() === "GET") return route.fallback();
    isLost = true;
    await route.fetch();
    return route.abort();
  });
}

describe.if(requires(BROWSER))("an ACL form keeps its text, and has a way on", () => {
  const admin = aclAdmin();
  const rule = { auth_method: "people", bind_type: "service", bind_name: "shared" };
  const KINDS = [
    { kind: "policy", query: "?view=policies", list: "policies", fields: () => ({ rules: RULES }) },
    { kind: "role", query: "?view=roles", list: "roles", fields: () => ({ policies: ["config"] }) },
    {
      kind: "auth method",
      query: "?view=methods&method=shared",
      list: "auth-methods",
      fields: () => ({ type: "jwt", config: admin.methodConfig }),
    },
    { kind: "binding rule", query: "?view=methods&method=people", list: "binding-rules", fields: () => rule, id: "id" },
    { kind: "token", query: "", list: "tokens", fields: () => ({ policies: ["config"] }), id: "accessor_id" },
  ];

  test.each(KINDS)("the $kind: after a conflict, a lost response and a deletion", async (one) => {
    const { kind, query, list, fields, id } = one;
    const body = (description: string) => ({ ...fields(), description });
    const created = await admin.call(id ? `POST /acl/${list}` : `PUT /acl/${list}/shared`, body("shared"));
    const path = `/acl/${list}/${id ? created[id] : "shared"}`;
    const stored = async () => (await admin.call(`GET ${path}`)).description;
    const page = await admin.open(query, { width: 390, isDark: true });
    const description = field(page, kind === "token" ? "Name" : "Description");
    const edit = async (text: string) => {
      await page.getByRole("button", { name: new RegExp(`^Edit ${kind} .*shared`) }).click();
      await description.fill(text);
    };
    const untilSaved = async (text: string) => {
      await description.waitFor({ state: "detached" });
      await page.locator("tbody").getByText(text).waitFor();
    };

    await edit("shared mine");
    await admin.call(`PUT ${path}`, body("shared theirs"));
    await page.keyboard.press("Enter");
    await page.locator(".hunks .was", { hasText: "shared theirs" }).waitFor();
    expect(await page.locator(".hunks .now").allInnerTexts()).toEqual([expect.stringContaining("shared mine")]);
    expect(await faultsOf(page)).toEqual([]);
    await Promise.all([page.waitForResponse(/consistent=true/), description.press("Enter")]);
    expect(await stored()).toBe("shared theirs");
    await admin.call(`PUT ${path}`, body("shared unseen"));
    await page.locator("button.primary:enabled", { hasText: "Save" }).waitFor();
    await press(page, "Overwrite");
    await page.locator(".hunks .was", { hasText: "shared unseen" }).waitFor();
    await page.locator("button.primary:enabled", { hasText: "Save" }).waitFor();
    await press(page, "Overwrite");
    await untilSaved("shared mine");
    expect(await stored()).toBe("shared mine");

    await edit("shared lost");
    await loseResponse(page);
    await press(page, `Save ${kind}`);
    await sees(page, "may or may not have been applied");
    await press(page, `Save ${kind}`);
    await untilSaved("shared lost");

    await edit("shared again");
    await admin.call(`DELETE ${path}`);
    await page.locator("tbody").getByText("shared lost").waitFor({ state: "detached" });
    await press(page, `Save ${kind}`);
    await press(page, `Edit as a new ${kind}`);
    await press(page, kind === "token" ? "Create" : `Save ${kind}`);
    await untilSaved("shared again");
  });

  test("overwriting a token also removes a grant that was added meanwhile", async () => {
    const { accessor_id: id } = await admin.call("POST /acl/tokens", { description: "ci", policies: ["config"] });
    const page = await admin.open("");
    await press(page, "Edit token ci");
    await admin.call(`PUT /acl/tokens/${id}`, { description: "ci", policies: ["config", "global-management"] });
    await press(page, "Save token");
    await page.locator(".hunks .was", { hasText: "policy global-management" }).waitFor();
    await press(page, "Overwrite");
    await sees(page, "Saved token ci");
    expect((await admin.call(`GET /acl/tokens/${id}`)).policies).toEqual(["config"]);
  });

  test("a new policy and a new binding rule are created once, although the response was lost", async () => {
    const page = await admin.open("?view=policies");
    const saveTwice = async (kind: string) => {
      await loseResponse(page);
      await press(page, `Save ${kind}`);
      await sees(page, "may or may not have been applied");
      await press(page, `Save ${kind}`);
      await sees(page, /^Saved /);
    };
    await press(page, "New policy…");
    await field(page, "Name").fill("once");
    await field(page, "Rules").fill(
      '{"capabilities": ["write", "read"], "prefix": "a/", "resource": "kv"}\ncluster:read\n',
    );
    await saveTwice("policy");
    await page.goto(`${admin.node.url}/ui/access?view=methods&method=people`);
    await press(page, "New binding rule…");
    await field(page, "Name").fill("once");
    await saveTwice("binding rule");
    const { binding_rules: rules } = await admin.call("GET /acl/binding-rules");
    expect(rules.filter(({ bind_name: name }) => name === "once")).toHaveLength(1);
  });

  test("neither Escape, nor another form, nor a reload discards an edit", async () => {
    const page = await admin.open("?view=policies");
    await press(page, "Edit policy config");
    await field(page, "Description").press("Escape");
    await press(page, "Edit policy config");
    await field(page, "Description").fill("typed");
    await page.keyboard.press("Escape");
    await press(page, "New policy…");
    await sees(page, "The policy config has unsaved edits");
    const asked = page.waitForEvent("dialog");
    await page.evaluate("setTimeout(() => location.reload())");
    await (await asked).dismiss();
    expect(await field(page, "Description").inputValue()).toBe("typed");
    await press(page, "Cancel");
    await button(page, "Edit policy config").waitFor();
  });
});
