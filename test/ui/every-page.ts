import type { Page } from "playwright-core";
import { PAGE_RESOURCES } from "../../src/ui/page-resources.ts";
import { PAGES } from "./page-contents.ts";

/** The path of every page in the product's table, with a query that makes it show something. */
export const PATHS = Object.keys(PAGE_RESOURCES).map((name) => `/ui/${name}?${PAGES[name]?.[0] ?? ""}`);

/** Opens a page as a link does: the tab keeps what it has loaded. */
export async function navigate(page: Page, path: string): Promise<void> {
  await page.evaluate(async (url) => {
    history.pushState(null, "", url);
    dispatchEvent(new PopStateEvent("popstate"));
    await new Promise((done) => requestAnimationFrame(done));
  }, path);
}
