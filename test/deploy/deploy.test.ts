import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, test } from "bun:test";
import { parse } from "yaml";
import { loadConfig, SETTINGS, variableOf } from "../../src/config/index.ts";
import { requires } from "../requires.ts";

const TOP = join(import.meta.dir, "..", "..");
const read = (...path: readonly string[]): string => readFileSync(join(TOP, ...path), "utf8");

interface Compose {
  readonly services: Readonly<
    Record<string, { readonly environment: Readonly<Record<string, string>>; readonly ports: readonly string[] }>
  >;
}

describe("docker-compose-cluster.yml", () => {
  const { services }: Compose = parse(read("docker-compose-cluster.yml"), { merge: true });
  const withDefaults = (text: string): string => text.replaceAll(/\$\{\w+:-(.*?)\}/g, "$1");

  test("needs no variable, has only a given join token, and names each host after its service", () => {
    expect(withDefaults(JSON.stringify(services))).not.toContain("$");
    for (const [name, service] of Object.entries(services)) {
      expect(service).toHaveProperty("hostname", name);
      expect(service.environment["KONSUL_RAFT_JOIN_TOKEN"]).toMatch(/^\$\{KONSUL_RAFT_JOIN_TOKEN:-\}$/);
    }
  });

  test("has three nodes at 8881 to 8883 whose settings are ones that there are, and fit together", () => {
    expect(Object.keys(services)).toEqual(["konsul-1", "konsul-2", "konsul-3"]);
    const known = new Set(SETTINGS.map(variableOf));
    for (const [at, { environment, ports }] of Object.values(services).entries()) {
      const published = [`${8881 + at}:8888`, `${8601 + at}:8600/udp`, `${8601 + at}:8600/tcp`, `${23_791 + at}:2379`];
      expect(ports).toEqual(published.map((one) => `127.0.0.1:${one}`));
      expect(Object.keys(environment).filter((name) => !known.has(name))).toEqual([]);
      const given = Object.fromEntries(Object.entries(environment).map(([name, text]) => [name, withDefaults(text)]));
      const loaded = loadConfig({ flags: new Map(), environment: given });
      expect(loaded.ok ? [loaded.value.dns.port.value, loaded.value.etcd.port] : loaded.error).toEqual([8600, 2379]);
    }
  });
});

test("the image's own settings are ones that there are", () => {
  const named = [...read("deploy", "Dockerfile").matchAll(/\b(KONSUL_\w+)=/g)].map((match) => match[1] ?? "");
  const known = new Set(SETTINGS.map(variableOf));
  expect(named.length).toBeGreaterThan(0);
  expect(named.filter((name) => !known.has(name))).toEqual([]);
});

test("no deployment overrides the runtime options that an agent sets itself", () => {
  const files = [...new Bun.Glob("deploy/**").scanSync(TOP), "docker-compose-cluster.yml"];
  expect(files).toContain("deploy/Dockerfile");
  expect(files.filter((file) => /MIMALLOC_|BUN_JSC_/.test(read(file)))).toEqual([]);
});

describe("the systemd unit", () => {
  test.if(requires("systemd-analyze"))("is sound, and exposes little (needs systemd)", () => {
    const folder = mkdtempSync(join(tmpdir(), "konsul-unit-"));
    const unit = join(folder, "konsul.service");
    // The executable of a machine where it is installed.
    writeFileSync(unit, read("deploy", "systemd", "konsul.service").replace("ExecStart=konsul", "ExecStart=true"));
    const backup = ["konsul-backup.service", "konsul-backup.timer"].map((name) => {
      writeFileSync(join(folder, name), read("deploy", "systemd", name));
      return join(folder, name);
    });
    const verified = Bun.spawnSync(["systemd-analyze", "verify", unit, ...backup], { stderr: "pipe" });
    const problems = verified.stderr
      .toString()
      .split("\n")
      // The command also reports on the host's own units.
      .filter((line) => line.includes("konsul") && !/Unknown key(?: name)? 'Restart(?:Steps|MaxDelaySec)'/.test(line));
    expect([verified.exitCode, problems]).toEqual([0, []]);
    const judged = Bun.spawnSync(["systemd-analyze", "security", "--offline=true", "--threshold=20", unit], {
      stdout: "pipe",
    });
    expect(judged.exitCode).toBe(0);
    rmSync(folder, { recursive: true });
  });

  test("stops later than the agent gives up by itself", () => {
    const stop = Number(/TimeoutStopSec=(\d+)s/.exec(read("deploy", "systemd", "konsul.service"))?.[1]);
    const loaded = loadConfig({ flags: new Map(), environment: {} });
    expect(loaded.ok ? stop * 1000 : 0).toBeGreaterThan(loaded.ok ? loaded.value.limits.shutdownTimeoutMs : 0);
  });
});

test("the packages' settings for a cluster of three are valid once they are uncommented", () => {
  const [, example = ""] = read("deploy", "systemd", "konsul.yaml").split(/^(?=# host:)/m);
  const text = example.replaceAll(/^# /gm, "");
  expect(text).toContain("bootstrap_expect: 3");
  const file = { name: "konsul.yaml", text };
  const loaded = loadConfig({ flags: new Map(), environment: {}, file, isFileOnly: true });
  expect(loaded.ok ? [] : loaded.error).toEqual([]);
});

test.if(requires("promtool"))(
  "promtool finds the rules sound and their tests passing (needs Debian's prometheus)",
  () => {
    const cwd = join(TOP, "monitoring", "prometheus");
    for (const words of [
      ["check", "rules", "raft-alerts.yaml"],
      ["test", "rules", "raft-alerts.test.yaml", "long-outage.test.yaml"],
    ]) {
      const ran = Bun.spawnSync(["promtool", ...words], { cwd });
      expect([words, ran.exitCode, ran.stderr.toString()]).toEqual([words, 0, ""]);
    }
  },
);
