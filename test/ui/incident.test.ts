// One bad key takes two services down, and then a client agent and a server are lost. SCREENSHOTS names a directory for pictures.
import { afterAll, afterEach, beforeAll, describe, expect, test } from "bun:test";
import { run } from "../../src/cli/run.ts";
import { SOON_MISSED, startCluster, startMachine, stopAgents, temporaryFolder } from "../api/agent.ts";
import { captured } from "../cli/in-process.ts";
import { requires } from "../requires.ts";
import { until } from "../until.ts";
import { BROWSER, closeBrowser, closeTabs, openTab, sees } from "./browser.ts";
import { PAGES } from "./page-contents.ts";

const RULES = {
  kv: { resource: "kv", prefix: "", capabilities: ["read", "list"] },
  service: { resource: "service", prefix: "", capabilities: ["read"] },
  session: { resource: "session", capabilities: ["read"] },
  cluster: { resource: "cluster", capabilities: ["read"] },
  acl: { resource: "acl", capabilities: ["admin"] },
};
const NOUNS = { kv: "keys", service: "services", session: "sessions", cluster: "servers", acl: "ACLs" };

describe.if(requires(BROWSER))("an incident", () => {
  let [root, lost, server] = ["", "", undefined];
  const send = async (request, body?, at = server) => {
    const response = await at.call(request, body, { "x-konsul-token": root });
    expect([request, response.status]).toEqual([request, 200]);
    return response.body;
  };
  const tokenWith = async (name, rules) => {
    await send(`PUT /acl/policies/${name}`, { rules });
    return (await send("POST /acl/tokens", { policies: [name] })).secret;
  };
  const tab = async (token, width = 1440) => {
    const page = await openTab({ width, height: 900 });
    await page.addInitScript((secret) => sessionStorage.setItem("konsul-token", secret), token);
    return page;
  };
  const konsul = async (line, token = root) =>
    (await captured(async () => run([...line.split(" "), "--http-addr", server.url, "--token", token])))[1];
  const untilSaid = async (text) =>
    until(text, async () => JSON.stringify(await send("GET /cluster/attention")).includes(text));

  beforeAll(async () => {
    const settings = { "acl.enabled": true, "agents.ttl": "5s", data_dir: temporaryFolder(), ...SOON_MISSED };
    const { leader, followers, nodes, token, peers } = await startCluster(settings);
    [root, server, lost] = [token, leader, `node-${nodes.indexOf(followers[1])}`];
    const agent = async (name) => startMachine(peers, { "acl.enabled": true, "raft.node_name": name });
    const [kept, dying] = await Promise.all([agent("app-20"), agent("app-21")]);
    await send("PUT /acl/policies/dns", { rules: [RULES.service] });
    await send("PUT /acl/tokens/anonymous", { policies: ["dns"] });
    for (const [name, at] of Object.entries({ shop: dying, cart: kept, mail: kept }))
      await send("PUT /register", { name, port: 80 }, at);
    for (const key of ["cart/a", "cart/b", "cart/c", "shop/db"]) await send(`PUT /kv/config/${key}`, "good");
    await send("PUT /kv/config/shop/db", "bad");
    for (const [name, at] of Object.entries({ shop: dying, cart: kept })) {
      await Bun.sleep(1200);
      await send(`PUT /health/check/service:${name}`, { status: "critical", output: "HTTP 503" }, at);
      await untilSaid(`${name} is down`);
    }
    await Promise.all([dying.stop(), followers[1].stop()]);
    await untilSaid("1 machine is unreachable");
    await until("the history has the server", async () => (await send("GET /changes?outages&since=24h")).servers[0]);
  });
  afterEach(async () => expect(await closeTabs()).toEqual([]));
  afterAll(async () => {
    await closeBrowser();
    await stopAgents();
  });

  test("cluster status begins with the quorum, says its figures once, and names an author's change for both services", async () => {
    const status = await konsul("cluster status");
    expect(status).toStartWith("One more server failure stops");
    expect(status).not.toContain("servers healthy");
    expect(status).toMatch(
      /^.*\nServer .* is unreachable.*\nshop is down.*last result before.*HTTP 503.*\n {2}config\/shop\/db was changed.*\ncart is down.*\n {2}config\/shop\/db was changed.*\n( {2}config\/cart\/. was created.*\n){3}(?! )/,
    );
    const monitoring = await tokenWith("monitoring", [RULES.cluster]);
    expect(await konsul("cluster status", monitoring)).toContain("may not read services");
  });

  test("service get says that a result is old", async () => {
    expect(await konsul("service get shop")).toMatch(
      /node unreachable; last result before [^;]* UTC: HTTP 503 +app-21/,
    );
    expect(await konsul("service get cart")).not.toContain("unreachable");
  });

  for (const width of [1440, 390])
    test(`the pages at ${width} pixels`, async () => {
      for (const [who, token] of Object.entries({ operator: root, anonymous: "" })) {
        const page = await tab(token, width);
        const isOperator = token !== "";
        const look = async (path, ...texts) => {
          await page.goto(`${server.url}/ui/${path}`);
          for (const text of [...texts, "2 down", ...(isOperator || path === "services" ? [] : ["Partial view"])])
            await sees(page, text);
          expect(await page.evaluate("document.documentElement.scrollWidth")).toBe(width);
          const directory = process.env["SCREENSHOTS"];
          const name = `${who}-${path.split("?")[0] || "overview"}-${width}.png`;
          if (directory !== undefined) await page.screenshot({ path: `${directory}/${name}` });
        };
        await look("", /Last result, from before/, isOperator ? "config/shop/db" : "may not read keys");
        const titles = await page.locator(".items > li > b").allTextContents();
        const first = [...(isOperator ? [`Server ${lost}`] : []), "shop is down", "cart is down"];
        expect(titles.slice(0, first.length)).toEqual(first.map((text) => expect.stringContaining(text)));
        await look("service?name=shop", /Last result, from before/, "Outages");
        await look("services", "last result: HTTP 503");
        await look(
          "history",
          "Outages",
          ...(isOperator ? [`Server ${lost} is unreachable`, "Delete all 4 new keys…", "Delete…"] : []),
        );
      }
    });

  test("every page says which permission it lacks", async () => {
    for (const [lacking, noun] of Object.entries(NOUNS)) {
      const rules = Object.values(RULES).filter(({ resource }) => resource !== lacking);
      const page = await tab(await tokenWith(`without-${lacking}`, rules));
      for (const [name, [query, shows]] of Object.entries(PAGES)) {
        if (!shows.split(" ").includes(lacking)) continue;
        await page.goto(`${server.url}/ui/${name}?${query}`);
        await sees(page, new RegExp(`may not (view|list tokens|read .*${noun})`));
      }
      await page.close();
    }
  });

  test("a token for a part of the services gets no all-clear", async () => {
    const page = await tab(await tokenWith("mail", [{ ...RULES.service, prefix: "mail" }]));
    await page.goto(`${server.url}/ui/`);
    await sees(page, "may read only some services");
    expect(await page.locator("h1").textContent()).toBe("1 readable service healthy");
  });
});
