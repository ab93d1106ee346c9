// Takes screenshots of dist/konsul: `bun scripts/screenshots.ts DIR [much|teams|incident|none|errors|access] [PICTURES]`.
// PICTURES is a regular expression, such as `.*-390-light`.
// Without arguments, it builds the executable and renews docs/page.png, the picture of the README. That takes six minutes.
import { copyFileSync, mkdirSync } from "node:fs";
import { join, resolve } from "node:path";
import { chromium, type Browser, type Page } from "playwright-core";
import { EXECUTABLE, hasBrowser } from "../test/ui/browser.ts";
import { fill, fillAccess, fillForReadme, fillIncident } from "./screenshots/fill.ts";
import { fillLogins } from "./screenshots/logins.ts";
import { startNodes, type Nodes } from "./screenshots/nodes.ts";

const ROOT = join(import.meta.dir, "..");
const isForReadme = process.argv.length === 2;
const [directory = "", only, onlyPicture] = isForReadme
  ? [join(ROOT, "dist", "screenshots"), "much", "overview-1440-light"]
  : process.argv.slice(2);
const WIDTHS = [1440, 1000, 390];
const COLOURS = ["light", "dark"] as const;
const HEIGHT = 900;
/** The UI shows "Loading" only after a delay. */
const SETTLED_MS = 500;
/** On a busy machine, the history of the whole company takes long to load. */
const TIMEOUT_MS = 180_000;

interface View {
  readonly path: string;
  /** Secret of the token that its tab uses. */
  readonly token?: string;
  readonly act?: (page: Page) => Promise<unknown>;
}
type Views = Readonly<Record<string, View>>;

const VIEWS: Views = {
  overview: { path: "" },
  services: { path: "services" },
  service: { path: "service?name=payments-api" },
  keys: { path: "kv" },
  prefix: { path: "kv?prefix=payments/api/prod/" },
  search: { path: "kv?q=timeout" },
  key: { path: "key?name=shop/gateway/prod/application.yaml" },
  binary: { path: "key?name=shop/gateway/assets/logo.png" },
  "new-key": { path: "new-key?prefix=shop/gateway/" },
  history: { path: "history" },
  machines: { path: "machines" },
  sessions: { path: "sessions" },
  access: { path: "access" },
  backups: { path: "backups" },
};

const FILLED: Views = {
  ...VIEWS,
  maintenance: {
    path: "service?name=payments-api",
    act: async (page) => page.getByRole("button", { name: "Start maintenance…" }).click(),
  },
  edit: {
    path: "key?name=shop/gateway/prod/application.yaml",
    act: async (page) => {
      await page.getByRole("button", { name: "Edit" }).click();
      const editor = page.locator("textarea");
      await editor.fill((await editor.inputValue()).replace("timeout: 10s", "timeout: 30s\n  retries: 2"));
    },
  },
  end: { path: "sessions", act: async (page) => page.getByRole("button", { name: "Destroy session deploy" }).click() },
  help: { path: "services?q=nothing", act: async (page) => page.keyboard.press("?") },
};

/** On a busy machine, the first status can lack the leader's part. */
const README: Views = {
  overview: {
    path: "",
    act: async (page) => page.getByText("3 of 3 servers healthy").waitFor(),
  },
};

const INCIDENT: Views = {
  ...VIEWS,
  "dead-machine": { path: "machine?name=app-01" },
  "drained-machine": { path: "machine?name=app-03" },
  drain: {
    path: "machine?name=app-02",
    act: async (page) => page.getByRole("button", { name: "Start maintenance…" }).click(),
  },
  "service-on-dead-machine": { path: "service?name=shop-basket" },
  "all-changes": { path: "history?every=1&q=payments" },
  palette: { path: "", act: async (page) => page.keyboard.press("Control+k") },
};

interface Scene {
  readonly nodes: Nodes;
  readonly views: Views;
  /** Captures the whole page, not only its first screen. */
  readonly isFullPage?: boolean;
}

const SCENES: Readonly<Record<string, () => Promise<Scene>>> = {
  much: async () => {
    const nodes = await startNodes(3, "", { hasBackup: isForReadme });
    await (isForReadme ? fillForReadme(nodes) : fill(nodes.url));
    return { nodes, views: isForReadme ? README : FILLED };
  },
  /** The same with ACLs, as the operator and as the payments team. */
  teams: async () => {
    const root = crypto.randomUUID();
    const nodes = await startNodes(1, root);
    const team = await fill(nodes.url, root);
    const opened: View = {
      path: "service?name=payments-api&q=host-01",
      act: async (page) => page.locator(".opener").first().click(),
    };
    const views = Object.entries({ ...VIEWS, opened }).flatMap(([name, view]) => [
      [`operator-${name}`, { ...view, token: root }] as const,
      [`team-${name}`, { ...view, token: team }] as const,
    ]);
    return { nodes, views: Object.fromEntries(views) };
  },
  /** A machine is dead and another one in maintenance, while other services fail for their own reasons. */
  incident: async () => {
    const nodes = await startNodes(3);
    await fillIncident(nodes);
    return { nodes, views: INCIDENT, isFullPage: true };
  },
  none: async () => ({ nodes: await startNodes(1), views: VIEWS }),
  /** One of three servers is gone, and with it the last one that may be lost. */
  errors: async () => {
    const nodes = await startNodes(3);
    await fill(nodes.url);
    await nodes.killOther();
    while (!(await (await fetch(`${nodes.url}/cluster/attention`)).text()).includes("server_gone"))
      await Bun.sleep(500);
    return { nodes, views: VIEWS };
  },
  access: async () => {
    const root = crypto.randomUUID();
    const nodes = await startNodes(1, root);
    const reader = await fillAccess(nodes.url, root);
    const workload = await fillLogins(nodes.url, root);
    const open = (query: string, button?: string): View => ({
      path: `access${query}`,
      token: root,
      ...(button === undefined ? {} : { act: async (page) => page.getByRole("button", { name: button }).click() }),
    });
    const views: Views = {
      login: { path: "" },
      tokens: open(""),
      "create-token": { ...open(""), act: async (page) => page.getByLabel("Scope").selectOption("all keys") },
      "new-token": open("", "Token from roles or policies…"),
      policy: open("?view=policies", "Edit policy deploy"),
      role: open("?view=roles", "Edit role web"),
      "auth-methods": open("?view=methods", "New auth method…"),
      "dry-run": {
        ...open("?view=methods&method=ci"),
        act: async (page) => {
          await page.getByLabel("A JWT, or claims as JSON").fill('{"sub": "web", "app": "web", "ref": "main"}');
          await page.getByRole("button", { name: "Test login" }).click();
        },
      },
      explain: open("?resource=kv&name=shop/web"),
      check: { path: "access?resource=kv&name=shop/tenants/a", token: workload },
      "read-only": { path: "key?name=shop/gateway/prod/application.yaml", token: reader },
    };
    return { nodes, views, isFullPage: true };
  },
};

async function takeAll(browser: Browser, name: string, { nodes, views, isFullPage = false }: Scene): Promise<void> {
  for (const colorScheme of COLOURS) {
    for (const width of WIDTHS) {
      for (const [view, { path, token = "", act }] of Object.entries(views)) {
        const picture = `${view}-${width}-${colorScheme}`;
        if (onlyPicture !== undefined && !new RegExp(`^(${onlyPicture})$`).test(picture)) continue;
        const context = await browser.newContext({ viewport: { width, height: HEIGHT }, colorScheme });
        await context.addInitScript((secret) => sessionStorage.setItem("konsul-token", secret), token);
        const page = await context.newPage();
        page.setDefaultTimeout(TIMEOUT_MS);
        await page.goto(`${nodes.url}/ui/${path}`);
        await page.locator("h1").first().waitFor();
        await page.locator("header").getByText("Disconnected").waitFor({ state: "detached" });
        await page.waitForTimeout(SETTLED_MS);
        await page.getByText("Loading", { exact: true }).waitFor({ state: "detached" });
        await act?.(page);
        if (act !== undefined) await page.waitForTimeout(SETTLED_MS);
        await page.screenshot({ path: join(directory, `${name}-${picture}.png`), fullPage: isFullPage });
        await context.close();
      }
    }
  }
}

if (!hasBrowser) throw new Error("There is no browser: install chromium, or name one in KONSUL_BROWSER");
if (isForReadme) await Bun.$`${process.execPath} ${join(ROOT, "scripts", "build.ts")}`;
mkdirSync(resolve(directory), { recursive: true });
const browser = await chromium.launch({ executablePath: EXECUTABLE, args: ["--no-sandbox"] });
try {
  for (const [name, start] of Object.entries(SCENES)) {
    if (only !== undefined && only !== name) continue;
    const scene = await start();
    try {
      await takeAll(browser, name, scene);
    } finally {
      await scene.nodes.stop();
    }
  }
} finally {
  await browser.close();
}
if (isForReadme) copyFileSync(join(directory, `${only}-${onlyPicture}.png`), join(ROOT, "docs", "page.png"));
