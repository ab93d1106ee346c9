import { expect, test } from "bun:test";
import { isAclUndecided } from "./config.ts";
import { loadConfig } from "./load-config.ts";
import { applyReload, reloadProblem } from "./reload.ts";

function load(text: string) {
  const config = loadConfig({ flags: new Map(), environment: {}, file: { name: "k.yaml", text } });
  if (!config.ok) throw new Error(JSON.stringify(config.error));
  return config.value;
}

test("applyReload() changes live settings where the agent reads them, and leaves the others", () => {
  const running = load("port: 1\nlimits: {page: 10}\n");
  const { limits } = running;
  const next = load("port: 2\nlimits: {page: 20}\nlog_level: debug\n");
  expect(applyReload(running, next)).toEqual({ changed: ["log_level", "limits.page"], waiting: ["port"] });
  expect([limits.page, running.logLevel, running.port]).toEqual([20, "debug", 1]);
  expect(applyReload(running, next)).toEqual({ changed: [], waiting: ["port"] });
});

test("a server rejects a reload with which its data directory would not start", () => {
  const peers = "raft: {enabled: true, node_id: a, join_tokens: [b]}\n";
  const running = load(`${peers}acl.enabled: true`);
  for (const [text, why] of [
    [peers, "lacks acl.enabled"],
    ["acl.enabled: true", "no peer port"],
    ["acl.enabled: true\nclient: true\nraft.join_addresses: ['a:1']", "client agent's"],
    [`${peers.replace("a,", "c,")}acl.enabled: true`, "raft.node_id"],
  ])
    expect(reloadProblem(running, load(text))).toContain(why);
  expect(reloadProblem(running, load(`${peers}acl.enabled: false`))).toBeUndefined();
  expect(reloadProblem(load(peers), running)).toBeUndefined();
});

test("a server may drop acl.enabled: false only while its state has no bootstrapped ACLs", () => {
  const declined = load("acl.enabled: false");
  const unset = load("log_level: debug");
  expect(reloadProblem(declined, unset, true)).toContain("lacks acl.enabled");
  expect(reloadProblem(declined, unset, false)).toBeUndefined();
  expect(reloadProblem(declined, declined, true)).toBeUndefined();
  expect(reloadProblem(unset, unset, true)).toBeUndefined();
});

test("a reload applies acl.enabled: false at once, and acl.enabled: true only with a restart", () => {
  const running = load("port: 1");
  const reload = (text) => [applyReload(running, load(`port: 1\n${text}`)), isAclUndecided(running)];
  expect(reload("acl.enabled: true")).toMatchObject([{ waiting: expect.arrayContaining(["acl.enabled"]) }, true]);
  expect(reload("acl.enabled: false")).toEqual([{ changed: ["acl.enabled"], waiting: [] }, false]);
  expect(reload("acl.enabled: false")).toEqual([{ changed: [], waiting: [] }, false]);
  expect(reload("")).toEqual([{ changed: ["acl.enabled"], waiting: [] }, true]);
  expect(running.writtenKeys).toEqual(["port"]);
});

test("--dev has defaults of its own, which a setting replaces", () => {
  const inDev = (environment: Record<string, string>) => {
    const config = loadConfig({ flags: new Map(), environment, isDev: true });
    return config.ok ? config.value.checks.allow : config.error;
  };
  expect(inDev({})).toEqual(["127.0.0.0/8", "::1/128"]);
  expect(inDev({ KONSUL_CHECKS_ALLOW: "10.0.0.0/8" })).toEqual(["10.0.0.0/8"]);
});
