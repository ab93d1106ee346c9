import { afterAll, expect, onTestFinished, spyOn, test } from "bun:test";
import { chmodSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { loadConfig, namedFiles, securityFindings, SETTINGS } from "./index.ts";

const directory = mkdtempSync(join(tmpdir(), "konsul-findings-"));
chmodSync(directory, 0o755);
afterAll(() => rmSync(directory, { recursive: true }));

function file(name, mode, text = `${name}-0123456789abcdef`) {
  const path = join(directory, name);
  writeFileSync(path, text);
  chmodSync(path, mode);
  return path;
}

function configOf(settings) {
  const config = loadConfig({ flags: new Map(), environment: {}, file: { name: "f", text: JSON.stringify(settings) } });
  if (!config.ok) throw new Error(JSON.stringify(config.error));
  return config.value;
}

const findings = (settings, isDev = false, configFiles = []) =>
  securityFindings(configOf(settings), { isDev, configFiles });
const codes = (...args) => findings(...args).map(({ code }) => code);

const [CERT, KEY, TOKEN] = [file("cert", 0o644), file("key", 0o640), file("token", 0o600)];
const HTTPS = { "tls.enabled": true, "tls.cert_file": CERT, "tls.key_file": KEY };
const MUTUAL = { ...HTTPS, "tls.client_auth": "require", "tls.ca_file": CERT };
const PEERS = { "raft.enabled": true, "raft.join_token_file": TOKEN };
const PEER_TLS = {
  "raft.tls.enabled": true,
  "raft.tls.cert_file": CERT,
  "raft.tls.key_file": KEY,
  "raft.tls.ca_file": CERT,
};
const ACL = { "acl.enabled": true };
const ETCD = { "etcd.port": 2379, "etcd.client_auth": "optional" };
const CA = file("ca", 0o644, "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n");
const MAPPED = { ...ACL, ...HTTPS, ...ETCD, ...PEERS, ...PEER_TLS, "etcd.certificate_tokens": [`a=${TOKEN}`] };
const PUBLIC = { host: "10.0.0.1" };
const CLIENT = { client: true, "raft.join_addresses": ["s:7000"] };

test.each([
  ["plain_port", { ...HTTPS, ...ACL, ...PUBLIC, "tls.plain_port": 80 }],
  ["plain_port", { ...MUTUAL, ...ACL, "tls.plain_port": 80, "tls.plain_host": "0.0.0.0" }],
  ["plain_port", { ...MUTUAL, "tls.plain_port": 80 }],
  ["plain_peers", { ...PEERS, ...PEER_TLS, "raft.tls.accept_plain": true }],
  ["peers_unnamed", { ...PEERS, ...PEER_TLS, "raft.tls.peer_name": "a", "raft.tls.verify_peer": false }],
  ["shared_join_token", { ...PEERS, "agents.join_token_file": TOKEN }],
  ["unused_bootstrap_token", { ...CLIENT, "acl.initial_management_token_hash": `sha256:${"0".repeat(64)}` }],
  ["optional_certificates", { ...MUTUAL, ...ETCD }],
  ["shared_client_ca", { ...MAPPED, "raft.tls.ca_file": CA, "etcd.ca_file": CA }],
  ["shared_client_ca", { ...MAPPED, "raft.tls.ca_file": CA, "tls.ca_file": CA }],
  ["shared_client_ca", { ...MAPPED, "etcd.certificate_tokens": [], "raft.tls.ca_file": CA, "etcd.ca_file": CA }],
  ["default_allow", { ...ACL, "acl.default_policy": "allow" }],
  ["weak_bootstrap_token", { ...ACL, "acl.initial_management_token": "root" }],
  ["unused_bootstrap_token", { ...CLIENT, "acl.initial_management_token_file": TOKEN }],
  ["literal_asterisk", { "history.exclude": ["a/", "vault/*"] }],
  ["open_cors", { "http.cors_origins": ["*"] }],
  ["open_scripts", { ...PUBLIC, insecure: true, "checks.scripts": true }],
  ["readable_secret", { ...HTTPS, "tls.key_file": file("open-key", 0o644) }],
  ["readable_secret", { ...PEERS, "raft.join_token_file": file("open-token", 0o604) }],
  ["readable_secret", { ...CLIENT, "machine.services": [file("web.yaml", 0o644, "name: web\ntoken: t")] }],
  ["writable_file", { ...MUTUAL, "tls.ca_file": file("open-ca", 0o666) }],
])("%s: %j", (code, settings) => {
  expect(codes(settings)).toEqual([code]);
});

test("sound configurations, and those of a development agent, get no finding", () => {
  const services = join(directory, "services");
  mkdirSync(services, 0o700);
  file("services/web.yaml", 0o644, "token: t");
  for (const settings of [
    {},
    { ...PUBLIC, insecure: true, "history.exclude": ["vault/"] },
    { ...MAPPED, "etcd.ca_file": CA },
    { ...HTTPS, ...ETCD, "tls.ca_file": CERT },
    { ...PUBLIC, ...ACL, ...PEERS, "agents.join_tokens": ["other"] },
    { ...PUBLIC, ...ACL, ...HTTPS, ...PEERS, ...PEER_TLS },
    { ...HTTPS, "tls.enabled": false, "acl.enabled": false, "acl.initial_management_token_file": TOKEN },
    { ...PUBLIC, ...ACL, ...MUTUAL, "tls.plain_port": 80, "tls.plain_host": "127.0.0.1" },
    { ...CLIENT, ...PEER_TLS, "acl.default_policy": "deny", "machine.services": [services] },
    { data_dir: join(directory, "new"), "audit.file": join(directory, "new/audit.log") },
  ])
    expect([settings, findings(settings)]).toEqual([settings, []]);
  expect(codes({ ...ACL, "acl.initial_management_token": "root" }, true)).toEqual([]);
});

test.each([
  ["needs etcd.port and tls.enabled", { ...ETCD, "etcd.ca_file": CA }],
  ["needs etcd.port and tls.enabled", { ...MUTUAL, "etcd.client_auth": "require" }],
  ["set etcd.ca_file", { ...HTTPS, ...ETCD }],
  ["does not exist", { ...HTTPS, ...ETCD, "etcd.ca_file": join(directory, "none") }],
  ["has no effect without etcd.client_auth", { ...MUTUAL, "etcd.port": 2379, "etcd.ca_file": CA }],
  ["would be open to anyone", { ...PUBLIC, ...MUTUAL, ...ETCD }],
  ["would be open to anyone", { ...PUBLIC, ...HTTPS, ...ETCD, "etcd.client_auth": "require", "etcd.ca_file": CA }],
])("contradicting settings of etcd's port are rejected: %s", (message, settings) => {
  expect(() => configOf(settings)).toThrow(message);
});

test("a readable configuration file is a finding only if it contains a secret", () => {
  const of = (text) => codes({}, false, [file("konsul.yaml", 0o644, text)]);
  for (const text of [
    "raft: { join_tokens: [a] }",
    '{"acl.initial_management_token": "a"}',
    'encrypt = "a"',
    "acl { tokens {",
  ])
    expect([text, of(text)]).toEqual([text, ["readable_secret"]]);
  for (const text of [
    "raft: { join_token_file: a }",
    "# token: a",
    'encrypt = ""',
    "etcd: { certificate_tokens: [a=b] }",
  ])
    expect([text, of(text)]).toEqual([text, []]);
});

test("the advice for an exposed file keeps it readable for an agent that is neither its owner nor in its group", () => {
  const advice = (mode, setting = "tls.key_file") =>
    findings({ ...HTTPS, data_dir: directory, [setting]: file("exposed", mode) })[0].message.replaceAll(
      `${directory}/`,
      "",
    );
  const spies = Object.entries({ getuid: 54_321, getgid: 54_322, getgroups: [] }).map(([call, value]) =>
    spyOn(process, call).mockReturnValue(value),
  );
  onTestFinished(() => spies.forEach((spy) => spy.mockRestore()));
  for (const mode of [0o644, 0o604, 0o666])
    expect(advice(mode)).toEndWith("chgrp 54322 exposed && chmod g=r,o-rw exposed");
  expect(advice(0o666, "tls.cert_file")).toEndWith(": chmod o-w exposed");
});

test("every setting that names a file to read is examined", () => {
  const written = new Set(["data_dir", "raft.data_dir", "audit.file"]);
  const keys = SETTINGS.filter(({ kind, key }) => kind === "path" && !written.has(key)).map(({ key }) => key);
  const config = configOf({
    ...Object.fromEntries(keys.map((key) => [key, TOKEN])),
    "tls.enabled": true,
    "raft.tls.enabled": true,
    "tls.client_auth": "off",
    "backup.url": "",
    ...ETCD,
  });
  expect(
    namedFiles(config, [])
      .map(({ setting }) => setting)
      .toSorted(),
    "Extend namedFiles, or `written` in src/config/findings.test.ts for a path that the agent writes",
  ).toEqual(keys.toSorted());
});
