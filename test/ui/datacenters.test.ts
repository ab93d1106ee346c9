import { afterAll, test } from "bun:test";
import { stopAgents } from "../api/agent.ts";
import { startLinked } from "../api/linked.ts";
import { requires } from "../requires.ts";
import { BROWSER, closeBrowser, openTab, sees } from "./browser.ts";

afterAll(async () => {
  await closeBrowser();
  await stopAgents();
});

test.if(requires(BROWSER))("the overview shows each link, and the remedy for one that is down", async () => {
  const { east, west } = await startLinked();
  const page = await openTab();
  await page.goto(`${east.url}/ui/`);
  await sees(page, /west: up/);
  await west.stop();
  await east.call("GET /v1/catalog/nodes?dc=west");
  for (const text of [/west: down/, /The link to west is down/, /Check its servers and the firewalls/])
    await sees(page, text);
});
