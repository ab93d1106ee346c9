// The files that came with 0.10.0: a stored catalog, and the cache of `kv env`.
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, expect, test } from "bun:test";
import { encodeCheckedRecord } from "../../src/base/index.ts";
import { cleanUp } from "../e2e/agent-process.ts";
import { until } from "../until.ts";
import { holdAddresses, HTTP_PORT, PEER_PORT, unpack } from "./old-folders.ts";
import { RELEASES } from "./releases.ts";
import { konsul, launchAgent } from "./shifted-clock.ts";

const RELEASE = RELEASES.find(({ version }) => version === "0.10.0");
const SHOP_TOKEN = "10000000-0000-4000-8000-000000000002";

const hostOf = (number: number) => `127.0.26.${133 + number}`;
const urlOf = (number: number) => `http://${hostOf(number)}:${HTTP_PORT}`;
const get = async (number: number, path: string, headers = {}) =>
  fetch(`${urlOf(number)}${path}`, { headers }).catch(() => undefined);

function start(directory: string, number: number, flags: readonly string[]) {
  launchAgent([`--host=${hostOf(number)}`, `--port=${HTTP_PORT}`, "--dns-port=0", `--data-dir=${directory}`, ...flags]);
}

afterEach(cleanUp);

test("the cached keys and the stored catalog of 0.10.0 are served without servers", async () => {
  using _ = await holdAddresses("unattended");
  const directory = unpack(RELEASE, "unattended.tar.gz");
  const words = ["kv", "env", "shop/", "--cache", join(directory, "shop.cache"), "--", "printenv", "DSN"];
  const { out } = await konsul(words, { url: urlOf(6), environment: { KONSUL_TOKEN: SHOP_TOKEN } });
  expect(out).toBe("pg://a'b\n$HOME é\n");

  // A stored catalog expires after a day.
  const confirmation = join(directory, "client/catalog.json");
  const { id } = JSON.parse(readFileSync(confirmation, "utf8"));
  writeFileSync(confirmation, encodeCheckedRecord({ id, confirmedAt: Date.now() - 3_600_000 }));
  const servers = [`--join=${hostOf(5)}:${PEER_PORT}`, "--join-token=for-machines"];
  start(join(directory, "client"), 6, ["--client", "--node-name=app-1", ...servers]);
  const passing = async (name: string) =>
    (await get(6, `/v1/health/service/${name}?passing&stale`, { "X-Consul-Token": SHOP_TOKEN }))?.text();
  await until("the stored catalog is served", async () => (await passing("db"))?.includes("10.0.0.3"));
  expect(await passing("payroll")).toBe("[]");
});
