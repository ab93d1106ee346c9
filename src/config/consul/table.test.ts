import { describe, expect, test } from "bun:test";
import { parseConfig } from "./files.ts";
import { rejectUnenforceable } from "./load.ts";
import { Settings } from "./settings.ts";
import { SETTINGS_TABLE, ignoredSettings } from "./table.ts";
import { DOCUMENTED } from "./testing/documented.ts";
import { toKonsul } from "./to-konsul.ts";

const NAMES = Object.entries(DOCUMENTED).flatMap(([group, names]) =>
  names.split(/\s+/).map((name) => (group === "" ? name : `${group}.${name}`)),
);

/** `a.b` with the value 1 is `a { b = 1 }`. */
const written = (path, value) => {
  const [last, ...groups] = path.split(".").toReversed();
  return groups.reduce((inner, group) => `${group} { ${inner} }`, `${last} = ${value}`);
};
const problemOf = (act) => {
  try {
    act();
    return "";
  } catch (cause) {
    return cause.message;
  }
};
const read = (...pieces) => {
  const settings = new Settings();
  for (const piece of pieces) settings.addFile("a.hcl", parseConfig("a.hcl", piece));
  rejectUnenforceable(settings);
  return settings;
};

describe("the table of Consul's settings", () => {
  test("has every documented name, and no misspelt one", () => {
    for (const name of NAMES) {
      expect([name, problemOf(() => read(written(name, 1)))]).toEqual([name, expect.not.stringContaining("invalid")]);
      if (/^(?:services?|checks?|watches)$/.test(name)) continue;
      const wrong = name.replace(/[a-z](?=[^a-z]*$)/, "qx");
      const isFree = name.split(".").some((_, at, all) => SETTINGS_TABLE.has(`${all.slice(0, at).join(".")}.*`));
      if (!isFree) expect(() => read(written(wrong, 1))).toThrow(`line 1: invalid config key ${wrong}`);
    }
  });

  test("reports each ignored setting, and rejects each unenforceable one with an alternative", () => {
    const tight = { "limits.request_limits.mode": '"enforcing"' };
    for (const [name, treatment] of SETTINGS_TABLE) {
      const path = name.replace("*", "any");
      const [group] = name.split(".");
      if (treatment.kind === "ignored")
        expect([name, ignoredSettings(read(written(path, 1)).names).join()]).toEqual([
          name,
          expect.stringContaining(group),
        ]);
      if (treatment.kind !== "unenforceable") continue;
      const value =
        tight[name] ?? (/_from|_endpoints|_cidrs/.test(name) ? '["10.0.0.0/8"]' : /timeout/.test(name) ? '"1s"' : "1");
      const instead = treatment.instead;
      expect(() => read(written(path, value))).toThrow(
        `a.hcl line 1: ${name} is a restriction that Konsul cannot enforce: ${instead}`,
      );
    }
  });
});

/** Enables the features that some settings depend on. */
const BASE = `server = true encrypt = "k"
  data_dir = "/a" bind_addr = "127.0.0.1" ports { https = 8501 serf_lan = 9301 }
  check { name = "c" args = ["/bin/true"] interval = "1s" }
  tls { defaults { cert_file = "c" key_file = "k" ca_file = "a" verify_outgoing = true } https { verify_incoming = true } }`;

const SAMPLES = {
  "acl.default_policy": '"deny"',
  acl_default_policy: '"deny"',
  "addresses.dns": '"127.0.0.9"',
  "addresses.http": '"127.0.0.9"',
  "addresses.https": '"127.0.0.9"',
  advertise_addr: '"127.0.0.9"',
  "autopilot.cleanup_dead_servers": "false",
  "autopilot.last_contact_threshold": '"900ms"',
  "autopilot.server_stabilization_time": '"9s"',
  bind_addr: '"127.0.0.9"',
  bootstrap_expect: "3",
  client_addr: '"127.0.0.9"',
  "dns_config.max_stale": '"9s"',
  "dns_config.service_ttl.*": '"9s"',
  "http_config.response_headers.*": '"https://a"',
  log_level: '"err"',
  max_query_time: '"9s"',
  raft_snapshot_interval: '"9s"',
  recursors: '["1.1.1.1"]',
  retry_join: '["10.0.0.9:9000"]',
  start_join: '["10.0.0.9"]',
  "tls.https.verify_incoming": "false",
  "tls.internal_rpc.verify_outgoing": "false",
  tls_min_version: '"tls13"',
  "tls.defaults.tls_min_version": '"TLSv1_3"',
  "tls.https.tls_min_version": '"TLSv1_3"',
};
const TRUTHS =
  /^(?:acl.enabled|bootstrap|auto_encrypt.allow_tls|enable_.*|log_json|non_voting_server|read_replica|ui|ui_config.enabled)$|verify_/;

/** Handled by the command, not the node: the tests of `consul agent` cover them. */
const BY_THE_COMMAND =
  /^(?:services?|checks?|watches|pid_file|log_file|log_rotate_.*|acl_token|acl.tokens.(?:default|config_.*))$/;
/** A server stays a member when it stops, and gets no certificate from others. */
const OF_CLIENTS = /^(?:auto_encrypt.tls|leave_on_terminate|skip_leave_on_interrupt)$/;
/** Always satisfied: servers use only TLS 1.3 between them, and `ca_file` takes precedence over `ca_path`. */
const MET = /^tls.internal_rpc.tls_|ca_path$/;
/** Legacy names, which apply only if the newer one is unset, and what the base already sets. */
const OLDER =
  /^(?:ca_file|cert_file|key_file|verify_outgoing|verify_incoming_https|tls.defaults.verify_outgoing|server)$/;

test("each mapped setting changes the node's configuration", () => {
  const own = [{ name: "eth0", address: "10.0.0.1", bits: 8, flags: 0x41, isDefault: true }];
  const translated = (...pieces) => toKonsul(read(BASE, ...pieces), { isDev: false, isServer: true, own });
  const before = translated();
  for (const [name, treatment] of SETTINGS_TABLE) {
    if (treatment.kind !== "mapped" || [BY_THE_COMMAND, MET, OLDER, OF_CLIENTS].some((one) => one.test(name))) continue;
    const path = name
      .replace("response_headers.*", 'response_headers."Access-Control-Allow-Origin"')
      .replace("*", "any");
    const value = SAMPLES[name] ?? (TRUTHS.test(name) ? "true" : "7");
    let after;
    // Some values are unsupported, and are rejected by name.
    const problem = problemOf(() => (after = translated(written(path, value))));
    if (problem !== "") expect(problem).toContain(name.replace(".*", ""));
    expect([name, Bun.deepEquals(after, before)]).toEqual([name, false]);
  }
});
