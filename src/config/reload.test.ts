import { expect, test } from "bun:test";
import { loadConfig } from "./load-config.ts";
import { applyReload } from "./reload.ts";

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

test("--dev has defaults of its own, which a setting replaces", () => {
  const inDev = (environment: Record<string, string>) => {
    const config = loadConfig({ flags: new Map(), environment, isDev: true });
    return config.ok ? config.value.checks.allow : config.error;
  };
  expect(inDev({})).toEqual(["127.0.0.0/8", "::1/128"]);
  expect(inDev({ KONSUL_CHECKS_ALLOW: "10.0.0.0/8" })).toEqual(["10.0.0.0/8"]);
});
