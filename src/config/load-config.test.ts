import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { afterAll, describe, expect, test } from "bun:test";
import { createAuthority } from "../pki/index.ts";
import type { Config } from "./config.ts";
import { loadConfig } from "./load-config.ts";
import { redact } from "./redact.ts";
import { flagOf, variableOf, type ConfigError } from "./setting.ts";
import { SETTINGS } from "./settings.ts";
import type { Sources } from "./sources.ts";

const NOTHING: Sources = { flags: new Map(), environment: {} };

function load(sources: Partial<Sources>): Config {
  const result = loadConfig({ ...NOTHING, ...sources });
  if (!result.ok) throw new Error(JSON.stringify(result.error));
  return result.value;
}

function mistakes(sources: Partial<Sources>): readonly ConfigError[] {
  const result = loadConfig({ ...NOTHING, ...sources });
  return result.ok ? [] : result.error.map((one) => ({ ...one, message: one.message.replace(/ \(line \d+\)$/, "") }));
}

function flags(all: Record<string, string>): Sources["flags"] {
  return new Map(Object.entries(all).map(([name, text]) => [name, [text]]));
}

const FOLDER = mkdtempSync(join(tmpdir(), "konsul-config-"));
const TOKEN_FILE = join(FOLDER, "token");
writeFileSync(TOKEN_FILE, "secret");
afterAll(() => rmSync(FOLDER, { recursive: true }));

const AUTHORITY = await createAuthority();

/** A value other than the default, for every setting. */
const OTHER: Readonly<Record<string, string>> = {
  host: "127.0.0.2",
  port: "1",
  http_advertise_addr: "a:1",
  data_dir: "./other",
  log_level: "debug",
  service_ttl: "1s",
  follower_writes: "redirect",
  log_format: "json",
  "raft.enabled": "true",
  "raft.node_id": "a",
  "raft.node_name": "another",
  "raft.bind_addr": "127.0.0.1:1",
  "raft.advertise_addr": "a:1",
  "raft.data_dir": "./log",
  "raft.bootstrap": "true",
  "raft.bootstrap_expect": "3",
  "raft.bootstrap_wait": "1s",
  "raft.resync_interval": "1s",
  "raft.join_addresses": "a:1",
  "raft.join_exec_port": "1",
  client: "true",
  "agents.join_tokens": "a",
  "agents.join_token_file": "a",
  "auto_tls.enabled": "true",
  "auto_tls.ca": AUTHORITY.root.toString(),
  "auto_tls.ca_key": AUTHORITY.key,
  "auto_tls.names": "konsul.example.com",
  "auto_tls.ttl": "1m",
  "audit.enabled": "true",
  "audit.file": "a",
  "audit.max_bytes": "1MiB",
  "backup.url": "s3://bucket/other",
  "backup.key_file": "a",
  "backup.key": "a",
  "backup.encrypt": "false",
  "backup.interval": "1s",
  "backup.keep": "1d",
  "backup.restore_on_bootstrap": "true",
  "backup.read_only": "true",
  "backup.s3.endpoint": "http://127.0.0.1:1",
  "backup.s3.region": "eu-west-1",
  "backup.s3.ca_file": "a",
  "backup.s3.credentials_file": "a",
  "backup.s3.credentials": "aws",
  "agents.accept_unrelated": "true",
  "backup.s3.server_side_encryption": "aws:kms",
  "backup.s3.kms_key_id": "alias/a",
  "agents.ttl": "1m",
  "agents.hold_share": "0.5",
  "agents.hold_time": "1m",
  "agents.forget_after": "1h",
  "machine.catalog_max_age": "1h",
  "machine.leave": "yes",
  "machine.services": "a",
  "raft.join_tokens": "a",
  "raft.join_token_file": "a",
  "raft.zone": "a",
  "raft.non_voter": "true",
  "raft.heartbeat_timeout": "900ms",
  "raft.election_timeout": "2s",
  "raft.leader_lease_timeout": "400ms",
  "raft.snapshot_interval": "1s",
  "raft.snapshot_threshold": "1",
  "raft.snapshot_log_bytes": "1MiB",
  "raft.trailing_logs": "1",
  "raft.tls.enabled": "true",
  "raft.tls.ca_file": "a",
  "raft.tls.cert_file": "a",
  "raft.tls.key_file": "a",
  "raft.tls.verify_peer": "false",
  "raft.tls.peer_name": "server.dc1.consul",
  "raft.tls.accept_plain": "true",
  "raft.tls.min_version": "1.2",
  "tls.enabled": "true",
  "tls.ca_file": "a",
  "tls.cert_file": "a",
  "tls.key_file": "a",
  "tls.plain_port": "8887",
  "tls.plain_host": "127.0.0.2",
  "tls.client_auth": "require",
  "limits.max_key_bytes": "512B",
  "limits.max_value_bytes": "1KiB",
  "limits.max_txn_bytes": "2MiB",
  "limits.max_inflight_bytes": "1MiB",
  "limits.max_state_bytes": "1MiB",
  "limits.max_recursive_delete": "1",
  "limits.max_watchers": "1",
  "limits.max_etcd_watches": "1",
  "limits.max_connections": "1",
  "limits.max_streams": "1",
  "limits.memory_bytes": "8GiB",
  "limits.max_buffered_bytes": "1MiB",
  "limits.max_wait": "1s",
  "limits.request_timeout": "1s",
  "limits.shutdown_timeout": "1s",
  "limits.disk_reserve_bytes": "1MiB",
  "limits.watch_window": "1",
  "limits.page": "1",
  "health.max_lag_entries": "1",
  "health.max_lag": "1s",
  "health.max_last_contact": "1s",
  "health.recent_elections": "1",
  "history.keep": "1h",
  "history.max_bytes": "100MiB",
  "history.exclude": "vault/",
  "autopilot.cleanup_dead_servers": "false",
  "autopilot.last_contact_threshold": "1s",
  "autopilot.max_trailing_logs": "1",
  "autopilot.min_quorum": "1",
  "autopilot.dead_server_after": "72h",
  "autopilot.server_stabilization_time": "1s",
  "autopilot.redundancy_zones": "true",
  "autopilot.upgrade_migration": "false",
  "checks.agent_tls": "true",
  "checks.allow": "10.0.0.0/8",
  "http.cors_origins": "*",
  "http.rate_limit": "1",
  "http.swagger": "false",
  "http.metrics_public": "false",
  "snapshots.max_concurrent_sends": "1",
  "snapshots.max_bytes_per_second": "1MiB",
  deregister_after: "1s",
  "tracing.enabled": "true",
  "tracing.endpoint": "http://a/",
  "tracing.sample_ratio": "0.5",
  "acl.enabled": "true",
  "acl.default_policy": "allow",
  "acl.max_stale": "1s",
  "acl.status_needs_admin": "true",
  insecure: "true",
  datacenter: "berlin",
  node_ip: "10.0.0.1",
  node_meta: "rack=a",
  "acl.initial_management_token": "a",
  "acl.initial_management_token_file": TOKEN_FILE,
  "acl.initial_management_token_hash": `sha256:${"0".repeat(64)}`,
  "acl.initial_policies": "true",
  "checks.scripts": "true",
  "checks.commands": '["/bin/true"]',
  "consul.port": "8500",
  "etcd.port": "2379",
  "etcd.client_auth": "optional",
  "etcd.ca_file": TOKEN_FILE,
  "etcd.cert_file": TOKEN_FILE,
  "etcd.key_file": TOKEN_FILE,
  "etcd.certificate_tokens": "app=app.token",
  "dns.port": "0",
  "dns.host": "127.0.0.2",
  "dns.domain": "example.com.",
  "dns.recursors": "127.0.0.53",
  "dns.max_stale": "1m",
  "dns.ttl": "web=5s",
  "dns.answers_per_address": "1",
  "dns.max_addresses": "1",
  "dns.max_srv_records": "1",
  "dns.only_passing": "true",
  "dns.prefer_meta": "zone",
  "dns.permissions": "all",
  "http.ui": "false",
  "limits.max_watchers_per_address": "1",
};

const CERTIFICATES = { CA_FILE: import.meta.path, CERT_FILE: import.meta.path, KEY_FILE: import.meta.path };
const prefixed = (prefix: string): Readonly<Record<string, string>> =>
  Object.fromEntries(Object.entries(CERTIFICATES).map(([name, path]) => [`${prefix}_${name}`, path]));

const HTTPS = { ...prefixed("KONSUL_TLS"), KONSUL_TLS_CLIENT_AUTH: "off" };
const ETCD_HTTPS = { ...HTTPS, KONSUL_TLS_ENABLED: "true", KONSUL_ETCD_PORT: "2379" };
const WITH_PEER_TLS = { ...prefixed("KONSUL_RAFT_TLS"), KONSUL_RAFT_ENABLED: "true" };
const inSection = (prefix: string, besides: Readonly<Record<string, string>>) =>
  Object.fromEntries(SETTINGS.filter(({ key }) => key.startsWith(prefix)).map(({ key }) => [key, besides]));
/** An empty URL turns the backup off, so that its other settings may stand alone. */
const flagsFor = (key: string): [string, string[]][] =>
  key.startsWith("backup.") && OTHER_BESIDES[key] === undefined ? [["backup-url", [""]]] : [];
const OF_CLIENT = { KONSUL_CLIENT: "true", KONSUL_RAFT_JOIN_ADDRESSES: "a:1" };

/** Further settings that a value needs, to avoid contradictions. */
const OTHER_BESIDES: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  ...inSection("tls.", { KONSUL_TLS_ENABLED: "false" }),
  ...inSection("raft.tls.", { KONSUL_RAFT_TLS_ENABLED: "false" }),
  "checks.agent_tls": { KONSUL_RAFT_TLS_ENABLED: "false", KONSUL_RAFT_TLS_CA_FILE: "ca.pem" },
  "raft.bind_addr": { KONSUL_RAFT_ENABLED: "true" },
  "raft.advertise_addr": { KONSUL_RAFT_ENABLED: "true" },
  "raft.bootstrap_expect": { KONSUL_RAFT_JOIN_ADDRESSES: "a:1,b:1,c:1" },
  client: { KONSUL_RAFT_JOIN_ADDRESSES: "a:1" },
  "acl.initial_policies": { KONSUL_ACL_INITIAL_MANAGEMENT_TOKEN: "a" },
  "backup.url": { KONSUL_BACKUP_ENCRYPT: "false" },
  "backup.read_only": { KONSUL_BACKUP_URL: "file:///a", KONSUL_BACKUP_ENCRYPT: "false" },
  "backup.restore_on_bootstrap": { KONSUL_BACKUP_URL: "file:///a", KONSUL_BACKUP_ENCRYPT: "false" },
  "machine.catalog_max_age": OF_CLIENT,
  "machine.leave": OF_CLIENT,
  "machine.services": OF_CLIENT,
  "raft.tls.enabled": prefixed("KONSUL_RAFT_TLS"),
  "tls.enabled": HTTPS,
  "auto_tls.enabled": WITH_PEER_TLS,
  "auto_tls.ca": WITH_PEER_TLS,
  ...Object.fromEntries(
    ["ca_key", "names", "ttl"].map((name) => [
      `auto_tls.${name}`,
      { ...WITH_PEER_TLS, KONSUL_AUTO_TLS_CA: AUTHORITY.root.toString() },
    ]),
  ),
  "etcd.client_auth": { ...HTTPS, KONSUL_TLS_ENABLED: "true", KONSUL_ETCD_PORT: "2379" },
  "etcd.cert_file": { ...ETCD_HTTPS, KONSUL_ETCD_KEY_FILE: TOKEN_FILE },
  "etcd.key_file": { ...ETCD_HTTPS, KONSUL_ETCD_CERT_FILE: TOKEN_FILE },
  "etcd.ca_file": {
    ...HTTPS,
    KONSUL_TLS_ENABLED: "true",
    KONSUL_ETCD_PORT: "2379",
    KONSUL_ETCD_CLIENT_AUTH: "require",
  },
  "etcd.certificate_tokens": {
    ...prefixed("KONSUL_TLS"),
    KONSUL_TLS_ENABLED: "true",
    KONSUL_TLS_CLIENT_AUTH: "require",
    KONSUL_ETCD_PORT: "2379",
  },
};

describe("loadConfig()", () => {
  test("a misspelt variable of any section is an error: it would leave something unguarded", () => {
    for (const name of [
      "KONSUL_ACL_ENABLD",
      "KONSUL_ACLS_ENABLED",
      "KONSUL_AUTOPILOT_ZONES",
      "KONSUL_TLS_ENABLD",
      "KONSUL_SNAPSHOTS_MAX",
    ])
      expect(mistakes({ environment: { [name]: "true" } }).map(({ source }) => source)).toEqual([name]);
    // Variables of other programs, and of client commands, are no mistake.
    const others = { KONSUL_HTTP_ADDR: "x", KONSUL_SERVICE_HOST: "10.0.0.1", KONSULT: "y" };
    expect(mistakes({ environment: others })).toEqual([]);
  });

  test("has the defaults of the documentation", () => {
    const config = load({});
    expect([config.hosts, config.port, config.dataDir]).toEqual([["127.0.0.1"], 8888, "./data"]);
    expect([config.raft.heartbeatTimeoutMs, config.raft.leaderLeaseTimeoutMs]).toEqual([1000, 500]);
    expect(config.limits.valueBytesMax).toBe(512 * 1024);
    expect(config.raft.isEnabled).toBe(false);
  });

  test("a flag goes before a variable, and that before the file", () => {
    const file = { name: "k.yaml", text: "port: 1\nraft:\n  zone: file\nlog_level: warn\n" };
    const environment = { KONSUL_PORT: "2", KONSUL_RAFT_ZONE: "variable" };
    const config = load({ file, environment, flags: new Map([["port", ["3"]]]) });
    expect([config.port, config.raft.zone, config.logLevel]).toEqual([3, "variable", "warn"]);
  });

  test("every setting can be written in each of the three ways", () => {
    for (const setting of SETTINGS) {
      const text = setting.default ?? (setting.kind === "duration" ? "5m" : "");
      if (text === "") continue;
      const environment = OTHER_BESIDES[setting.key] ?? {};
      const off = new Map(flagsFor(setting.key));
      expect(mistakes({ environment, flags: new Map([...off, [flagOf(setting), [text]]]) })).toEqual([]);
      expect(mistakes({ environment: { ...environment, [variableOf(setting)]: text }, flags: off })).toEqual([]);
      const file = { name: "k.json", text: JSON.stringify({ [setting.key]: text }) };
      expect(mistakes({ environment, file, flags: off })).toEqual([]);
    }
    expect(new Set(SETTINGS.map(flagOf)).size).toBe(SETTINGS.length);
    expect(new Set(SETTINGS.map(variableOf)).size).toBe(SETTINGS.length);
  });

  test("lists every error at once, each with its source", () => {
    const found = mistakes({
      flags: new Map([["port", ["99999"]]]),
      environment: { KONSUL_RAFT_HEARTBEAT_TIMEOUT: "50ms", KONSUL_RAFT_ELECTION_TIMOUT: "1s" },
      file: { name: "k.yaml", text: "log_levle: info\nlimits:\n  max_value_bytes: 3 apples\n" },
    });
    expect(found.map(({ source }) => source).toSorted((a, b) => (a < b ? -1 : 1))).toEqual([
      "--port",
      "KONSUL_RAFT_ELECTION_TIMOUT",
      "KONSUL_RAFT_HEARTBEAT_TIMEOUT",
      "k.yaml: limits.max_value_bytes",
      "k.yaml: log_levle",
    ]);
    expect(found.find(({ source }) => source === "k.yaml: log_levle")?.message).toContain("log_level");
  });

  test("lists conflicts beside other errors, but none that a value nobody can read might excuse", () => {
    const cases: readonly (readonly [string, readonly string[]])[] = [
      ["prot: 1\nraft:\n  heartbeat_timeout: 2s\n", ["prot", "raft.heartbeat_timeout"]],
      ["log_level: loud\nhost: 0.0.0.0\n", ["log_level", "host"]],
      ["host: 0.0.0.0\nacl:\n  enabled: maybe\n", ["acl.enabled"]],
      ["host: 0.0.0.0\ntls:\n  client_auth: always\n", ["tls.client_auth"]],
      ["raft:\n  bootstrap: true\n  bind_addr: 0.0.0.0:1\n  advertise_addr: a:1\ninsecure: 1\n", ["insecure"]],
      ["raft:\n  bind_addr: 127.0.0.1:1\n  bootstrap: maybe\n", ["raft.bootstrap"]],
      ["raft:\n  heartbeat_timeout: soon\n  election_timeout: 500ms\n", ["raft.heartbeat_timeout"]],
      ["raft:\n  heartbeat_timeout: 5s\n  election_timeout: soon\n", ["raft.election_timeout"]],
      ["host: 0.0.0.0\ninsecure: [true]\n", ["insecure"]],
      ["raft:\n  bind_addr: 127.0.0.1:1\n  enabled:\n", ["raft.enabled"]],
      ["raft:\n  bind_addr: 127.0.0.1:1\n  join_addresses: [null]\n", ["raft.join_addresses"]],
      [
        "raft:\n  bootstrap: true\n  bind_addr: 0.0.0.0:1\n  advertise_addr: a:1\n  join_tokens:\n",
        ["raft.join_tokens"],
      ],
      ["raft:\n  heartbeat_timeout: [300ms]\n  election_timeout: 500ms\n", ["raft.heartbeat_timeout"]],
      ["tls:\n  enabled: true\n  cert_file:\n  key_file: [a]\n", ["tls.cert_file", "tls.key_file"]],
    ];
    for (const [text, keys] of cases) {
      const found = mistakes({ file: { name: "k.yaml", text } }).map(({ source }) => source.replace("k.yaml: ", ""));
      expect([text, found]).toEqual([text, [...keys]]);
    }
    // It may have `acl.enabled`.
    const file = { name: "k.yaml", text: "acl: [" };
    expect(mistakes({ file, flags: flags({ host: "0.0.0.0" }) }).map(({ source }) => source)).toEqual(["k.yaml"]);
  });

  test("a setting without a value, or with a list where it takes one value, is an error; a section may be empty", () => {
    const text = "raft:\ntls: {}\ndata_dir:\nhost: ~\nacl:\n  enabled: {}\nport: [1]\nlog_format: {}\n";
    expect(mistakes({ file: { name: "k.yaml", text } })).toEqual([
      ...["data_dir", "host", "acl.enabled"].map((key) => ({
        source: `k.yaml: ${key}`,
        message: "has no value: set one, or remove the key",
      })),
      { source: "k.yaml: port", message: "must be a single value, not a list" },
      { source: "k.yaml: log_format", message: "has no value: set one, or remove the key" },
    ]);
    const tokens = { raft: { join_tokens: ["a", null, { b: 1 }] } };
    expect(mistakes({ file: { name: "k.json", text: JSON.stringify(tokens) } })).toEqual([
      { source: "k.json: raft.join_tokens", message: "must be a list of strings" },
    ]);
  });

  test("a setting that appears twice is an error, in whichever form", () => {
    const twice = [{ source: "k.yaml: acl.enabled", message: "is set twice: keep one" }];
    for (const text of ["acl.enabled: true\nacl:\n  enabled: false\n", "acl: {enabled: true}\nacl.enabled: false\n"])
      expect(mistakes({ file: { name: "k.yaml", text } })).toEqual(twice);
  });

  test("a name that appears twice in one setting is an error", () => {
    for (const [name, given] of [
      ["node-meta", ["a=1", "b=2", "a=3"]],
      ["dns-ttl", ["a=1s", "a=3s"]],
    ] as const)
      expect(mistakes({ flags: new Map([[name, given]]) })).toEqual([
        { source: `--${name}`, message: expect.stringContaining("has a twice") },
      ]);
  });

  test("a setting of no section that is put in one is recognised, and so is a misspelt section", () => {
    for (const [section, meant] of [
      ["http", "port"],
      ["dsn", "dns.port"],
    ])
      expect(mistakes({ file: { name: "k.yaml", text: `${section}:\n  port: 1\n` } })).toEqual([
        { source: `k.yaml: ${section}.port`, message: `is not a setting (did you mean ${meant}?)` },
      ]);
  });

  test("a section that is not a mapping, or that holds itself, is an error", () => {
    const cases: readonly (readonly [string, string, string])[] = [
      ["acl: yes\nhost: 0.0.0.0\n", "acl", "is a section and takes no value: set a key in it, such as acl."],
      ["acl:\n  enabled:true\n", "acl", "with a space after its colon"],
      ["raft: [a]\n", "raft", "is a section and takes no value: set a key in it, such as raft."],
      ["limits: &x\n  page: *x\n", "limits.page", "must be a single value, not a mapping"],
      ["other: &x\n  more: *x\n", "other.more", "is not a setting"],
    ];
    for (const [text, key, message] of cases) {
      expect(mistakes({ file: { name: "k.yaml", text } })).toEqual([
        { source: `k.yaml: ${key}`, message: expect.stringContaining(message) },
      ]);
    }
  });

  test("rejects settings that contradict each other", () => {
    const cases: readonly (readonly [Record<string, string>, string])[] = [
      [{ "leader-lease-timeout": "2s" }, "--leader-lease-timeout"],
      [{ "heartbeat-timeout": "2s" }, "--heartbeat-timeout"],
      [{ host: "0.0.0.0" }, "--host"],
      [{ bootstrap: "true", "raft-bind-addr": "0.0.0.0:7000", "join-token": "t" }, "raft.advertise_addr"],
      [{ bootstrap: "true", "raft-bind-addr": "10.0.0.1:7000" }, "--raft-bind-addr"],
      [{ bootstrap: "true", "raft-bind-addr": "127.0.0.1:0" }, "raft.advertise_addr"],
      [{ join: "nowhere" }, "--join"],
      [{ "node-id": "a b" }, "--node-id"],
      [{ "health-max-last-contact": "299ms" }, "--health-max-last-contact"],
    ];
    for (const [given, source] of cases)
      expect(mistakes({ flags: flags(given) }).map((one) => one.source)).toContain(source);
    expect(mistakes({ flags: flags({ host: "0.0.0.0", insecure: "true" }) })).toEqual([]);
  });

  test("rejects a peer address of a node that has no peer port, unless it is told to have none", () => {
    const address = { KONSUL_RAFT_BIND_ADDR: "127.0.0.1:7001" };
    const refused = { source: "KONSUL_RAFT_BIND_ADDR", message: expect.stringContaining("set raft.enabled (--raft)") };
    expect(mistakes({ environment: address })).toEqual([refused]);
    const file = { name: "k.yaml", text: "raft:\n  advertise_addr: 10.0.0.1:7000\n" };
    expect(mistakes({ file }).map(({ source }) => source)).toEqual(["k.yaml: raft.advertise_addr"]);
    expect(mistakes({ file, isFileOnly: true })).toEqual([]);
    for (const [name, text] of Object.entries({ raft: "true", bootstrap: "true", join: "a:1", "raft ": "false" })) {
      expect(mistakes({ environment: address, flags: flags({ [name.trim()]: text }) })).toEqual([]);
    }
  });

  test("every setting can be other than its default, and is taken", () => {
    expect(Object.keys(OTHER).toSorted(), "Extend OTHER in src/config/load-config.test.ts").toEqual(
      SETTINGS.map(({ key }) => key).toSorted(),
    );
    const standard = load({});
    for (const setting of SETTINGS) {
      const environment = { ...OTHER_BESIDES[setting.key], [variableOf(setting)]: OTHER[setting.key] };
      const off = new Map(flagsFor(setting.key));
      expect([setting.key, mistakes({ environment, flags: off })]).toEqual([setting.key, []]);
      const { [variableOf(setting)]: _, ...besides } = environment;
      // Each file of a pair is missed without the other.
      const isMissed = mistakes({ environment: besides, flags: off }).some(({ message }) =>
        message.includes(setting.key),
      );
      if (isMissed) continue;
      expect([
        setting.key,
        isDeepStrictEqual(load({ environment, flags: off }), load({ environment: besides, flags: off })),
      ]).toEqual([setting.key, false]);
    }
    expect(load({})).toEqual(standard);
  });

  test("a directory for the log that could not be moved aside is rejected", () => {
    for (const folder of ["./data", ".", "/"])
      expect(mistakes({ environment: { KONSUL_RAFT_DATA_DIR: folder } })).toEqual([
        { source: "KONSUL_RAFT_DATA_DIR", message: expect.stringContaining("must not be data_dir (./data)") },
      ]);
    // Everywhere a file system of its own.
    expect(mistakes({ environment: { KONSUL_RAFT_DATA_DIR: "/proc" } })).toEqual([
      { source: "KONSUL_RAFT_DATA_DIR", message: expect.stringContaining("use /proc/raft") },
    ]);
    expect(mistakes({ environment: { KONSUL_RAFT_DATA_DIR: "./data/raft" } })).toEqual([]);
  });

  test("a name that no peer would take is rejected", () => {
    for (const name of ["NODE_NAME", "ZONE"]) {
      const environment = { KONSUL_RAFT_ENABLED: "true", [`KONSUL_RAFT_${name}`]: "é".repeat(128) };
      expect(mistakes({ environment })).toEqual([]);
      environment[`KONSUL_RAFT_${name}`] += "e";
      expect(mistakes({ environment })).toEqual([
        { source: `KONSUL_RAFT_${name}`, message: "must be at most 256 bytes: it has 257" },
      ]);
    }
  });

  test("a rate at which no snapshot would ever arrive is rejected", () => {
    expect(mistakes({ environment: { KONSUL_SNAPSHOTS_MAX_BYTES_PER_SECOND: "1KiB" } })).toEqual([
      { source: "KONSUL_SNAPSHOTS_MAX_BYTES_PER_SECOND", message: expect.stringContaining("at least 16384 bytes") },
    ]);
  });

  test("bootstrap and join addresses imply raft", () => {
    expect(load({ flags: new Map([["bootstrap", ["true"]]]) }).raft.isEnabled).toBe(true);
    expect(load({ flags: new Map([["join", ["a:1", "b:2,c:3"]]]) }).raft.joinAddresses).toEqual(["a:1", "b:2", "c:3"]);
  });

  test("a secret is in no redacted setting", () => {
    const secrets = SETTINGS.filter(({ isSecret }) => isSecret === true);
    expect(secrets.map(({ key }) => key)).toEqual([
      "checks.commands",
      "acl.initial_management_token",
      "acl.initial_management_token_hash",
      "auto_tls.ca_key",
      "raft.join_tokens",
      "agents.join_tokens",
      "backup.key",
    ]);
    const key = { KONSUL_AUTO_TLS_CA: AUTHORITY.root.toString(), KONSUL_AUTO_TLS_CA_KEY: AUTHORITY.key };
    expect(JSON.stringify(redact(load({ environment: { ...key, KONSUL_TLS_ENABLED: "true" } })))).not.toContain(
      "PRIVATE KEY",
    );
    const hash = { KONSUL_ACL_INITIAL_MANAGEMENT_TOKEN_HASH: `sha256:${"0".repeat(64)}` };
    expect(JSON.stringify(redact(load({ environment: hash })))).not.toContain("sha256:");
    const texts = secrets.map(variableOf).filter((name) => !(name in hash || name in key));
    const environment = Object.fromEntries(texts.map((name) => [name, "canary"]));
    const config = load({ environment, flags: new Map([["backup-url", [""]]]) });
    expect([config.acl.initialManagementToken, config.raft.joinTokens]).toEqual(["canary", ["canary"]]);
    expect(JSON.stringify(redact(config))).not.toContain("canary");
  });

  test("lists and pairs are repeated flags, variables with commas, or lists and mappings in a file", () => {
    const expected = [{ rack: "a", os: "linux" }, { "*": 5000, web: 30_000 }, ["127.0.0.1", "127.0.0.2"]];
    const flagged = new Map([
      ["node-meta", ["rack=a", "os=linux"]],
      ["dns-ttl", ["5s", "web=30s"]],
      ["host", ["127.0.0.1,127.0.0.2"]],
    ]);
    const text =
      "node_meta: {rack: a, os: linux}\ndns:\n  ttl:\n    '*': 5s\n    web: 30s\nhost: [127.0.0.1, 127.0.0.2]\n";
    for (const sources of [
      { flags: flagged },
      {
        environment: {
          KONSUL_NODE_META: "rack=a, os=linux",
          KONSUL_DNS_TTL: "5s,web=30s",
          KONSUL_HOST: "127.0.0.1,127.0.0.2",
        },
      },
      { file: { name: "k.yaml", text } },
    ]) {
      const { nodeMeta, dns, hosts } = load(sources);
      expect([nodeMeta, dns.ttlMs, hosts]).toEqual(expected);
    }
    expect(mistakes({ flags: flags({ "node-meta": "consul-x=1" }) }).map(({ source }) => source)).toEqual([
      "--node-meta",
    ]);
    expect(mistakes({ environment: { KONSUL_DNS_TTL: "web=soon" } }).map(({ source }) => source)).toEqual([
      "KONSUL_DNS_TTL",
    ]);
  });

  test("the port of DNS tells the default from the same value that was written", () => {
    expect(load({}).dns.port).toEqual({ value: 8600, isWritten: false });
    expect(load({ environment: { KONSUL_DNS_PORT: "8600" } }).dns.port).toEqual({ value: 8600, isWritten: true });
  });
});
