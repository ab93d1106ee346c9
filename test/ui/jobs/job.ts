// Common tasks, each done in the UI as a user would, with the number of clicks that it took.
import { expect, test } from "bun:test";
import type { Page } from "playwright-core";
import { stopAgents } from "../../api/agent.ts";
import { requires } from "../../requires.ts";
import { closeBrowser, closeTabs, BROWSER, openTab } from "../browser.ts";

export interface JobOptions {
  /** The most clicks that the job may take. */
  readonly clicksMax?: number;
  /** Opens the page as somebody who has just got its address. Clicks in all of these tabs count. */
  readonly work: (open: (address: string) => Promise<Page>) => Promise<void>;
}

export function testJob(name: string, { clicksMax = Infinity, work }: JobOptions): void {
  test.if(requires(BROWSER))(name, async () => {
    let clicks = 0;
    const open = async (address: string): Promise<Page> => {
      const page = await openTab({ width: 1440, height: 900 });
      await page.exposeFunction("countClick", () => {
        clicks += 1;
      });
      await page.addInitScript(countClicks);
      await page.goto(address);
      return page;
    };
    try {
      await work(open);
      console.log(`FIGURE clicks for "${name}": ${clicks}`);
      expect(clicks).toBeLessThanOrEqual(clicksMax);
      expect(await closeTabs()).toEqual([]);
    } finally {
      await closeBrowser();
      await stopAgents();
    }
  });
}

/** Runs in the page. A key that does something counts as a click; what is typed into a field does not. */
function countClicks(): void {
  const count = (): unknown => Reflect.get(globalThis, "countClick")();
  addEventListener("pointerdown", count, true);
  // The browser draws these lists itself: one click opens them, another one chooses.
  addEventListener("change", ({ target }) => target instanceof HTMLSelectElement && [count(), count()], true);
  addEventListener(
    "keydown",
    ({ key, ctrlKey, target }) => {
      if (["Control", "Shift", "Alt", "Meta"].includes(key)) return;
      const isField = target instanceof HTMLElement && target.matches("input, textarea");
      const isTyped = isField && !ctrlKey && !(key === "Enter" && target instanceof HTMLInputElement);
      if (!isTyped) count();
    },
    true,
  );
}
