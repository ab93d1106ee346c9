// A slow link, under the control of a test.
import type { Page } from "playwright-core";
import { until } from "../until.ts";

export interface HeldWrites {
  /** How many writes the agent has got. */
  readonly count: () => number;
  readonly arrived: () => Promise<unknown>;
  readonly release: () => void;
}

/** The agent applies the page's writes, but their responses wait for `release`. */
export async function holdWrites(page: Page): Promise<HeldWrites> {
  const { promise, resolve: release } = Promise.withResolvers<void>();
  let count = 0;
  await page.route(/\/(kv|services|sessions)\b/, async (route) => {
    if (route.request().method() === "GET") return route.fallback();
    const response = await route.fetch();
    count += 1;
    await promise;
    return route.fulfill({ response });
  });
  return { count: () => count, arrived: async () => until("a write has arrived", () => count), release };
}

export async function click(page: Page, name: string): Promise<void> {
  await page.getByRole("button", { name, exact: true }).click();
}
