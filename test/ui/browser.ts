// The page in a real browser, on real nodes.
import { source, type AxeResults } from "axe-core";
import { chromium, type Browser, type Page } from "playwright-core";

/** The first one draws no window around each tab, and so takes a third of the CPU time. */
const BROWSERS = ["chromium-headless-shell", "chromium", "google-chrome"];
export const EXECUTABLE = process.env["KONSUL_BROWSER"] ?? BROWSERS.map((name) => Bun.which(name)).find(Boolean) ?? "";

export const hasBrowser = EXECUTABLE !== "";
export const BROWSER = ["chromium, or a browser in KONSUL_BROWSER", hasBrowser] as const;

/** Resolves to 127.0.0.1. Unlike that address it is no secure context, as a server's own address is none without HTTPS. */
export const INSECURE_HOST = "konsul.test";

let browser: Browser | undefined;
const complaints: string[] = [];

export interface Look {
  readonly width?: number;
  readonly height?: number;
  readonly isDark?: boolean;
  /** Time zone of the browser's clock, such as `Asia/Kolkata`. */
  readonly zone?: string;
}

/** Opens a tab that shares nothing with the others. */
export async function openTab({ width = 1280, height = 800, isDark = false, zone = "UTC" }: Look = {}): Promise<Page> {
  // As root, Chromium starts only without its sandbox. It loads nothing but the page under test.
  browser ??= await chromium.launch({
    executablePath: EXECUTABLE,
    args: ["--no-sandbox", `--host-resolver-rules=MAP ${INSECURE_HOST} 127.0.0.1`],
  });
  const context = await browser.newContext({
    viewport: { width, height },
    colorScheme: isDark ? "dark" : "light",
    acceptDownloads: true,
    timezoneId: zone,
  });
  const page = await context.newPage();
  // Longer than any step needs on a busy machine, and shorter than a test's timeout.
  page.setDefaultTimeout(60_000);
  page.on("pageerror", (error) => complaints.push(String(error.stack)));
  page.on("console", (message) => {
    const text = message.text();
    // The header is meant for HTTPS, which a proxy may add.
    if (text.startsWith("The Cross-Origin-Opener-Policy header has been ignored")) return;
    // Some tests cause failed requests on purpose. A refusal by the content security policy is always a fault.
    if (message.type() === "error" && !text.startsWith("Failed to load resource")) complaints.push(text);
  });
  return page;
}

/**
 * Ends a test: an open tab goes on reading, and would slow down the tests that follow. Answers the faults and refusals
 * that the browser has reported.
 */
export async function closeTabs(): Promise<string[]> {
  const reported = [...complaints];
  await Promise.all((browser?.contexts() ?? []).map(async (context) => context.close()));
  complaints.length = 0;
  return reported;
}

export async function closeBrowser(): Promise<void> {
  await browser?.close();
  browser = undefined;
}

/** Waits until the text is visible. */
export async function sees(page: Page, text: string | RegExp): Promise<void> {
  await page.getByText(text).filter({ visible: true }).first().waitFor();
}

/** What axe finds on the page, and whether the page is wider than its window. */
export async function faultsOf(page: Page): Promise<string[]> {
  await page.evaluate(source);
  const { violations } = await page.evaluate<AxeResults>('axe.run({ resultTypes: ["violations"] })');
  const excess = await page.evaluate<number>("document.documentElement.scrollWidth - innerWidth");
  const texts = violations.map(
    ({ id, nodes }) =>
      `${id}: ${nodes
        .map(({ html }) => html)
        .join(" ")
        .slice(0, 300)}`,
  );
  // Such a mark stands for an odd character, of which the page itself has none.
  const marks = (await page.locator("body").innerText()).match(/.{0,9}<U\+.{9}/g) ?? [];
  return [...texts, ...marks, ...(excess > 0 ? [`${excess} pixels too wide`] : [])];
}
