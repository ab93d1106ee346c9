import { expect, test } from "bun:test";
import { consulFindings, loadSettings, parseConfig, Settings } from "./index.ts";

/** Loading the configuration checks only that the files exist. */
const FILE = "/dev/null";
const PAIR = `cert_file = "${FILE}" key_file = "${FILE}" ca_file = "${FILE}"`;
const VERIFIED = `tls { defaults { ${PAIR} verify_incoming = true verify_outgoing = true verify_server_hostname = true } }`;

test.each([
  ["", []],
  [`${VERIFIED} acl { enabled = true default_policy = "deny" }`, []],
  ["ports { https = 8501 }", ["tls_disabled ports.https"]],
  [`tls { https { ${PAIR} } }`, ["tls_disabled tls.https.cert_file"]],
  [PAIR, ["peer_tls_disabled cert_file"]],
  [`${PAIR} verify_outgoing = true`, ["plain_peers tls.internal_rpc.verify_incoming"]],
  [`${VERIFIED} ports { https = 8501 }`, ["plain_port ports.http"]],
  [`${VERIFIED} acl { enabled = true }`, ["default_allow acl.default_policy"]],
  ['acl { enabled = true default_policy = "deny" }', ["servers_unauthenticated tls.internal_rpc"]],
  ['acl { tokens { agent = "a" } }', ["acl_disabled acl.tokens.agent"]],
  ['acl_default_policy = "deny"', ["acl_disabled acl_default_policy"]],
  ["enable_script_checks = true", ["open_scripts enable_script_checks"]],
  ["audit { enabled = true }", ["no_audit_log audit.enabled"]],
])("Consul's configuration has findings in its own names: %s", (text, expected) => {
  const settings = new Settings();
  settings.addFile("f", parseConfig("f", `bind_addr = "127.0.0.1" ${text}`));
  const { config } = loadSettings(settings, { isDev: false, isServer: true });
  expect(consulFindings(settings, config, false).map(({ code, setting }) => `${code} ${setting}`)).toEqual(expected);
});

test.each([true, false])("a certificate that health checks use is not called ineffective (server: %p)", (isServer) => {
  const settings = new Settings();
  settings.addFile("f", parseConfig("f", `bind_addr = "127.0.0.1" ${PAIR} enable_agent_tls_for_checks = true`));
  const { config } = loadSettings(settings, { isDev: false, isServer });
  const messages = consulFindings(settings, config, false).map(({ message }) => message);
  expect(messages).toEqual([expect.stringContaining("serves only health checks")]);
});
