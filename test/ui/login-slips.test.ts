import { describe, expect, test } from "bun:test";
import type { Page } from "playwright-core";
import { requires } from "../requires.ts";
import { until } from "../until.ts";
import { aclAdmin, button, field, press } from "./acl-admin.ts";
import { BROWSER, openTab, sees } from "./browser.ts";

async function logIn(page: Page, secret: string) {
  await field(page, "Token").fill(secret);
  await page.keyboard.press("Enter");
}

describe.if(requires(BROWSER))("slips around a login", () => {
  const admin = aclAdmin();
  const newToken = async () => admin.call("POST /acl/tokens", { policies: ["global-management"] });

  async function open(path: string, secret: string) {
    const page = await openTab();
    await page.goto(`${admin.node.url}/ui/${path}`);
    await logIn(page, secret);
    return page;
  }

  test("an empty, blank or wrong token keeps the unsaved edits", async () => {
    const token = await newToken();
    const page = await open("new-key", token.secret);
    await page.locator("#name:focus").fill("a");
    await page.locator("textarea").fill("typed");
    await admin.call(`DELETE /acl/tokens/${token.accessor_id}`);
    await sees(page, "Unsaved edits are kept");
    for (const slip of ["", "wrong", " "]) {
      await logIn(page, slip);
      await page
        .getByRole("alert")
        .filter(slip === "wrong" ? { hasNotText: "Enter a token" } : { hasText: "Enter a token" })
        .waitFor();
    }
    expect(await button(page, "Continue without a token").count()).toBe(0);
    await logIn(page, admin.secret);
    expect(await page.locator("textarea").inputValue()).toBe("typed");
  });

  test("a logout reaches a tab that had left the UI, and spares an open one with another token", async () => {
    const first = await open("access", admin.secret);
    await sees(first, "Logged in");
    const newTab = async () => {
      const tab = await first.context().newPage();
      await tab.goto(`${admin.node.url}/ui/access`);
      return tab;
    };
    const away = await newTab();
    await sees(away, "Logged in");
    await away.goto(`${admin.node.url}/health`);
    const other = await first.context().newPage();
    const { secret } = await newToken();
    await other.addInitScript(
      (own) => sessionStorage.getItem("konsul-token") ?? sessionStorage.setItem("konsul-token", own),
      secret,
    );
    await other.goto(`${admin.node.url}/ui/access`);
    await sees(other, "Logged in");
    await press(first, "Log out");
    await until("the open tab knows of the logout", async () =>
      other.evaluate('sessionStorage.getItem("konsul-logout")'),
    );
    await other.reload();
    await sees(other, "Logged in");
    await away.goBack();
    await sees(away, "Log in to");
    expect(await away.evaluate('sessionStorage.getItem("konsul-token")')).toBe("");
    await logIn(away, admin.secret);
    await sees(away, "Logged in");
    await away.reload();
    await sees(away, "Logged in");
  });

  test("a page that returns from the browser's cache notices a logout", async () => {
    const page = await open("access", admin.secret);
    await sees(page, "Logged in");
    // A browser under test has no such cache.
    await page.evaluate('localStorage.setItem("konsul-logout", "1"); dispatchEvent(new Event("pageshow"))');
    await sees(page, "Log in to");
  });

  test("with anonymous access, one can go on after a mistyped token and after an expired one", async () => {
    await admin.call("PUT /acl/tokens/anonymous", { policies: ["config"] });
    const page = await openTab();
    await page.goto(`${admin.node.url}/ui/access`);
    await press(page, "Log in");
    await logIn(page, "mistyped");
    await page.getByRole("alert").waitFor();
    expect(await page.getByText("expired or was deleted").count()).toBe(0);
    await press(page, "Continue without a token");
    await sees(page, "You are using the anonymous token");
    const token = await newToken();
    await press(page, "Log in");
    await logIn(page, token.secret);
    await sees(page, "Logged in");
    await admin.call(`DELETE /acl/tokens/${token.accessor_id}`);
    await sees(page, "expired or was deleted");
    await press(page, "Continue without a token");
    await sees(page, "You are using the anonymous token");
  });
});
