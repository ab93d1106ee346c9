// "Check permissions" against real requests, and the other pages that speak about permissions.
import { describe, expect, test } from "bun:test";
import type { Page } from "playwright-core";
import type { Prng } from "../../src/base/index.ts";
import { ACL_CAPABILITIES } from "../../src/fsm/index.ts";
import { forSeeds } from "../fuzz.ts";
import { expectListed } from "../listed.ts";
import { requires } from "../requires.ts";
import { aclAdmin, button, field, openWith, press } from "./acl-admin.ts";
import { BROWSER, faultsOf, sees } from "./browser.ts";
import { navigate } from "./every-page.ts";

type Request = readonly [line: string, body?: unknown];

/** A request that needs exactly this permission on the name. `prefix`: on all names that begin with it. */
const REQUESTS: Record<string, { one?: (name: string) => Request; prefix?: (name: string) => Request | false }> = {
  "kv:read": { one: (name) => [`GET /kv?key=${name}`] },
  "kv:list": { prefix: (name) => [`GET /kv/?prefix=${name}&keys`] },
  "kv:write": { one: (name) => [`PUT /kv?key=${name}`, "1"] },
  "kv:delete": { one: (name) => [`DELETE /kv?key=${name}`], prefix: (name) => [`DELETE /kv/${name}?recurse`] },
  "service:read": { one: (name) => [`GET /services/${name}`], prefix: (name) => name === "" && ["GET /services/"] },
  "service:register": { one: (name) => ["PUT /register", { name, address: "10.0.0.1", port: 80 }] },
  "service:deregister": { one: (name) => [`DELETE /deregister/${name}`] },
  "health:read": {
    one: (name) => [`GET /health/service/${name}`],
    prefix: (name) => name === "" && ["GET /health/checks"],
  },
  "health:write": { one: (name) => [`PUT /health/check/service:${name}`, { status: "passing" }] },
  "session:read": { one: () => ["GET /sessions"] },
  "session:write": { one: () => ["POST /sessions", { ttl: "1h" }] },
  "cluster:read": { one: () => ["GET /cluster/backups"] },
  "cluster:backup": { one: () => ["GET /snapshot"] },
  "cluster:admin": { one: () => ["POST /cluster/transfer"] },
  "acl:admin": { one: () => ["GET /acl/policies"] },
};
const SERVICES = ["", "shop", "shop-", "shop-web"];
const NAMES = { kv: ["", "shop/", "shop/private/", "shop/private/a"], service: SERVICES, health: SERVICES };

function randomRules(random: Prng) {
  return Object.entries(ACL_CAPABILITIES).flatMap(([resource, all]) =>
    Array.from({ length: random.between(0, resource in NAMES ? 4 : 2) }, () => {
      const granted = all.filter((one) => one !== "deny" && random.chance(0.7));
      const capabilities = granted.length === 0 || random.chance(0.2) ? ["deny"] : granted;
      if (!(resource in NAMES)) return { resource, capabilities };
      const name: string = random.pick(NAMES[resource]);
      return {
        resource,
        capabilities,
        ...random.pick([{ prefix: name }, { prefix: name }, { exact: name }, { glob: `${name}*` }]),
      };
    }),
  );
}

function randomConsulRules(random: Prng): string {
  const level = () => random.pick(["read", "write", "write", "deny"]);
  const named = (resource: string, names: readonly string[]) =>
    names
      .filter(() => random.chance(0.5))
      .map((name) => `${resource}${random.pick(["", "_prefix", "_prefix"])} "${name}" { policy = "${level()}" }`);
  return [
    ...named("key", NAMES.kv),
    ...named("service", SERVICES),
    ...named("session", [""]),
    `operator = "${level()}"`,
  ].join("\n");
}

/** The page's verdicts, such as `prefix kv:delete`, once it shows them for this name. */
async function verdictsOf(page: Page, resource: string, name: string): Promise<Map<string, boolean>> {
  await page.locator(".answer li").first().waitFor();
  if (name !== "") await page.getByRole("heading", { name: new RegExp(`with the prefix ${name}$`) }).waitFor();
  const groups = await page.locator(".answer [role=group]").evaluateAll((all) =>
    all.map((group) => ({
      title: group.ariaLabel ?? "",
      lines: [...group.querySelectorAll("li > b")].map((one) => one.textContent),
    })),
  );
  return new Map(
    groups.flatMap(({ title, lines }) =>
      lines.map((line) => {
        const [capability, verdict] = line.split(": ");
        return [`${/\ball\b/i.test(title) ? "prefix" : "one"} ${resource}:${capability}`, verdict === "allowed"];
      }),
    ),
  );
}

test("every permission of the API has a request", () => {
  const all = Object.entries(ACL_CAPABILITIES).flatMap(([resource, capabilities]) =>
    capabilities.filter((one) => one !== "deny").map((one) => `${resource}:${one}`),
  );
  expectListed("REQUESTS in test/ui/permission-check.test.ts", Object.keys(REQUESTS), all);
});

describe.if(requires(BROWSER))("permissions in the browser", () => {
  const admin = aclAdmin();
  const tokenWith = async (name: string, policy: object) => {
    await admin.call(`PUT /acl/policies/${name}`, policy);
    return admin.call("POST /acl/tokens", { description: name, policies: [name] });
  };
  const isAllowed = async (secret: string, [line, body]: Request) => {
    const { status, text } = await admin.node.call(line, body, { "x-konsul-token": secret });
    if (status === 400 || status === 401 || status === 405) throw new Error(`${line}: ${text}`);
    return status !== 403;
  };

  test("Check permissions agrees with real requests, for random policies", async () => {
    const page = await admin.open("?view=check");
    await page.locator("#resource").waitFor();
    const resources = await page.locator("#resource option").evaluateAll((all) => all.map((one) => one.value));
    expect(resources).toEqual(Object.keys(ACL_CAPABILITIES));
    const seen = new Set<boolean>();
    await forSeeds(6, async (random) => {
      const policy = random.chance(0.3) ? { consul_rules: randomConsulRules(random) } : { rules: randomRules(random) };
      const { secret, accessor_id: token } = await tokenWith(`random-${random.next()}`, policy);
      for (const [resource, name] of resources.flatMap((one) => (NAMES[one] ?? [""]).map((text) => [one, text]))) {
        // Another view in between, so that no verdict of the last name is left.
        await navigate(page, "/ui/access?view=roles");
        await page.locator(".answer").waitFor({ state: "detached" });
        await navigate(page, `/ui/access?${new URLSearchParams({ view: "check", token, resource, name })}`);
        const shown = await verdictsOf(page, resource, name);
        for (const [permission, requests] of Object.entries(REQUESTS).filter(([one]) =>
          one.startsWith(`${resource}:`),
        )) {
          const hasOne = name !== "" || !(resource in NAMES);
          for (const [scope, request] of Object.entries({
            one: hasOne && requests.one?.(name),
            prefix: requests.prefix?.(name),
          })) {
            if (!request) continue;
            const allowed = await isAllowed(secret, request);
            seen.add(allowed);
            expect({ policy, request, allowed: shown.get(`${scope} ${permission}`) }).toEqual({
              policy,
              request,
              allowed,
            });
          }
        }
      }
    });
    expect(seen.size).toBe(2);
  });

  test("a team sees where its rules apply, and a denied key's link asks about that key", async () => {
    const rules = [
      { resource: "kv", prefix: "shop/", capabilities: ["read", "list", "write", "delete"] },
      { resource: "kv", prefix: "shop/private/", capabilities: ["deny"] },
    ];
    const { secret } = await tokenWith("shop", { rules });
    const page = await openWith(secret, `${admin.node.url}/ui/access`, { width: 390, isDark: true });
    await sees(page, "On keys shop/: read, list, write, delete");
    expect(await page.getByText(": denied").count()).toBe(0);
    await page.getByRole("link", { name: "On keys shop/" }).click();
    await page.getByRole("group", { name: "All keys with the prefix shop/" }).getByText("delete: denied").waitFor();
    expect(await faultsOf(page)).toEqual([]);
    await navigate(page, "/ui/key?name=shop/private/a");
    await page.locator("main").getByRole("link", { name: "View your permissions" }).click();
    await page.getByRole("group", { name: "The key shop/private/a" }).getByText("read: denied").waitFor();
  });

  test("the quick token for services may use their health checks", async () => {
    const page = await admin.open("");
    await page.getByLabel("Token name").fill("services");
    await field(page, "Access").selectOption("read and write");
    await field(page, "Scope").selectOption("services with a prefix");
    await field(page, "Prefix").fill("shop-");
    await press(page, "Create token");
    const [secret] = /[\w-]{43}/.exec(await page.locator(".note").innerText());
    for (const permission of ["service:register", "health:read", "health:write"])
      expect([permission, await isAllowed(secret, REQUESTS[permission].one("shop-web"))]).toEqual([permission, true]);
  });

  test("the deletion of a role names the denials that end, and the loss of one's own acl:admin", async () => {
    const rules = [
      { resource: "kv", prefix: "secret/", capabilities: ["deny"] },
      { resource: "acl", capabilities: ["admin"] },
    ];
    await admin.call("PUT /acl/policies/guard", { rules });
    await admin.call("PUT /acl/roles/guard", { policies: ["guard"] });
    const { secret } = await admin.call("POST /acl/tokens", { policies: ["config"], roles: ["guard"] });
    const page = await openWith(secret, `${admin.node.url}/ui/access?view=roles`);
    await press(page, "Delete role guard");
    await sees(page, /These denials end.*no access to keys with the prefix secret\//);
    await sees(page, "Your own token has acl:admin through this role");
  });

  test("the anonymous token is there from the start, and can be edited but not deleted", async () => {
    const page = await admin.open("?q=anonymous", { width: 390 });
    await press(page, "Edit token anonymous");
    await press(page, "Add grant");
    await field(page, "Policy").selectOption("config");
    await press(page, "Save token");
    await sees(page, "Saved token anonymous");
    await sees(page, "read keys with the prefix config/");
    const lineCount = await page.locator("tbody th", { hasText: "anonymous" }).evaluate((cell) => {
      const range = document.createRange();
      range.selectNodeContents(cell);
      return range.getClientRects().length;
    });
    expect(lineCount).toBe(1);
    expect(await button(page, "Delete token anonymous").count()).toBe(0);
    await press(page, "Check anonymous");
    await field(page, "Key").fill("config/a");
    await sees(page, "read: allowed");
  });

  test("a restore stops if a token was deleted since its preview", async () => {
    const { accessor_id: id } = await admin.call("POST /acl/tokens", {
      description: "revoked",
      policies: ["global-management"],
    });
    const response = await fetch(`${admin.node.url}/snapshot`, { headers: { "x-konsul-token": admin.secret } });
    const page = await openWith(admin.secret, `${admin.node.url}/ui/backups`);
    const buffer = Buffer.from(await response.arrayBuffer());
    await page.getByLabel("Backup to restore").setInputFiles({ name: "f", mimeType: "text/plain", buffer });
    await page.getByLabel(/^Type/).fill("dc1");
    await admin.call(`DELETE /acl/tokens/${id}`);
    await press(page, "Replace everything");
    await sees(page, "have changed since the preview, so nothing was restored");
    await sees(page, /Tokens that will work again: revoked/);
    expect((await admin.call("GET /acl/tokens")).tokens.map((one) => one.accessor_id)).not.toContain(id);
    await press(page, "Replace everything");
    await sees(page, /^Restored /);
  });

  test("the tab's title has no status once its token has ended", async () => {
    const { secret, accessor_id: id } = await admin.call("POST /acl/tokens", { policies: ["global-management"] });
    const page = await openWith(secret, `${admin.node.url}/ui/`);
    await page.waitForFunction(() => document.title !== "Konsul");
    await admin.call(`DELETE /acl/tokens/${id}`);
    await field(page, "Token").waitFor();
    expect(await page.title()).toBe("Konsul");
  });

  test("History's chart counts the keys for a token that may read nothing else", async () => {
    await admin.call("PUT /kv/counted", "1");
    await admin.call("PUT /register", { name: "uncounted", address: "10.0.0.1", port: 80 });
    const { secret } = await tokenWith("keys", {
      rules: [{ resource: "kv", prefix: "", capabilities: ["read", "list"] }],
    });
    const page = await openWith(secret, `${admin.node.url}/ui/history`);
    await sees(page, /Changes per 10 minutes, at most \d/);
    const { counts } = (await admin.node.call("GET /changes?counts", undefined, { "x-konsul-token": secret })).body;
    expect(new Set(counts.map(([, kind]) => kind))).toEqual(new Set(["keys"]));
  });
});
