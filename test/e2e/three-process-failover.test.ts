// This test runs on every machine, so it needs no other program and no privilege, and tolerates an election at any time.
import { afterEach, expect, test } from "bun:test";
import { until } from "../until.ts";
import { cleanUp, startAgent } from "./agent-process.ts";
import { site, startServers, untilWhole } from "./site.ts";

const BEFORE = Array.from({ length: 50 }, (_, at) => `before-${at}`);
const AFTER = Array.from({ length: 50 }, (_, at) => `after-${at}`);

afterEach(cleanUp);

/** Repeats a request only after what an election permits: 503 or 504. */
async function call(url: string, request?: RequestInit): Promise<Response> {
  return until(`${url} gives a definite response`, () => fetch(url, request).catch(() => undefined), {
    is: (response) => response !== undefined && response.status !== 503 && response.status !== 504,
  });
}

/** Writes each key with its name as the value, to these servers in turn. */
async function write(urls: readonly string[], keys: readonly string[]): Promise<void> {
  for (const [at, key] of keys.entries())
    expect((await call(`${urls[at % urls.length]}/kv/${key}`, { method: "PUT", body: key })).status, key).toBe(200);
}

async function valuesOf(url: string, keys: readonly string[], query = ""): Promise<string[]> {
  return Promise.all(keys.map(async (key) => (await call(`${url}/kv/${key}?raw${query}`)).text()));
}

test("three servers survive SIGKILL of the leader, which comes back with everything", async () => {
  const one = site(3);
  const nodes = await startServers(one);
  await write(one.urls, BEFORE);

  const dead = await untilWhole(one.urls);
  await nodes[dead].end("SIGKILL");
  const survivors = one.urls.toSpliced(dead, 1);
  for (const url of survivors) expect(await valuesOf(url, BEFORE)).toEqual(BEFORE);
  await write(survivors, AFTER);

  const { url } = await startAgent(one.joiningFlags(dead));
  const all = [...BEFORE, ...AFTER];
  expect(await valuesOf(url, all)).toEqual(all);
  expect(await valuesOf(url, all, "&consistent=false")).toEqual(all);
  await untilWhole(one.urls);
}, 300_000);
