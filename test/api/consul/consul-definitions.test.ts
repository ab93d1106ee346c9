// Every field of the service and check definitions of Consul 1.21 is accepted, or is a documented difference.
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { readDefinition, registrationProblem } from "../../../src/api/consul/index.ts";
import { parseConfig, registrationsOf, Settings } from "../../../src/config/consul/index.ts";
import { startAgent, stopAgents, type TestAgent } from "../agent.ts";

/** Where the checks connect. */
const tcp = Bun.serve({ hostname: "127.0.0.1", port: 0, fetch: () => new Response() });
const udp = await Bun.udpSocket({ hostname: "127.0.0.1" });
const target = `127.0.0.1:${tcp.port}`;

const interval = "1h";
const TTL = { ttl: "1h" };
const HTTP = { http: `http://${target}/`, interval };
const TCP = { tcp: target, interval };
const GRPC = { grpc: target, interval };
const H2PING = { h2ping: target, interval };

/** `used`: it changes the registration. `accepted`: it need not. `rejected`: docs/reference/consul-compatibility.md lists it. */
type Outcome = "used" | "accepted" | "rejected";
/** A field as files and as the API spell it, a value, and the other fields that it needs. */
type Field = readonly [snake: string, camel: string, value: unknown, others?: object, outcome?: Outcome];

const SCOPES: readonly Field[] = [
  ["token", "Token", "secret", undefined, "accepted"],
  ["namespace", "Namespace", "default", undefined, "accepted"],
  ["partition", "Partition", "default", undefined, "accepted"],
  ["namespace", "Namespace", "team", undefined, "rejected"],
  ["partition", "Partition", "team", undefined, "rejected"],
];

const CHECK_FIELDS: readonly Field[] = [
  ...SCOPES,
  ["id", "ID", "own"],
  ["check_id", "CheckID", "own"],
  ["name", "Name", "own"],
  ["notes", "Notes", "for operators"],
  ["service_id", "ServiceID", "web", TTL, "accepted"],
  ["status", "Status", "warning"],
  ["ttl", "TTL", "2h"],
  ["interval", "Interval", "2h", TCP],
  ["timeout", "Timeout", "3s", TCP],
  ["output_max_size", "OutputMaxSize", 100, HTTP],
  ["success_before_passing", "SuccessBeforePassing", 2, TCP],
  ["failures_before_warning", "FailuresBeforeWarning", 2, { ...TCP, failures_before_critical: 3 }],
  ["failures_before_critical", "FailuresBeforeCritical", 3, TCP],
  ["deregister_critical_service_after", "DeregisterCriticalServiceAfter", "90m"],
  ["http", "HTTP", HTTP.http, { interval }],
  ["method", "Method", "POST", HTTP],
  ["header", "Header", { "X-Some_Name": ["a", "b"] }, HTTP],
  ["body", "Body", '{"a": 1}', HTTP],
  ["disable_redirects", "DisableRedirects", true, HTTP],
  ["tls_server_name", "TLSServerName", "web.example", HTTP],
  ["tls_skip_verify", "TLSSkipVerify", true, HTTP],
  ["tcp", "TCP", target, { interval }],
  ["tcp_use_tls", "TCPUseTLS", true, TCP],
  ["udp", "UDP", `127.0.0.1:${udp.port}`, { interval }],
  ["grpc", "GRPC", `${target}/web`, { interval }],
  ["grpc_use_tls", "GRPCUseTLS", true, GRPC],
  ["h2ping", "H2PING", target, { interval }],
  ["h2ping_use_tls", "H2PingUseTLS", false, H2PING],
  ["args", "Args", ["true"], { interval }],
  ["script_args", "ScriptArgs", ["true"], { interval }],
  ["shell", "Shell", "/bin/sh", { args: ["true"], interval }, "accepted"],
  ["alias_service", "AliasService", "db", {}],
  ["alias_node", "AliasNode", "other", {}],
  ["docker_container_id", "DockerContainerID", "f972c95ebf0e", { args: ["true"], interval }, "rejected"],
  ["os_service", "OSService", "spooler", { interval }, "rejected"],
];

const at = { address: "127.0.0.1", port: 80 };
const SERVICE_FIELDS: readonly Field[] = [
  ...SCOPES,
  ["id", "ID", "own"],
  ["name", "Name", "own"],
  ["address", "Address", "127.0.0.1"],
  ["port", "Port", 80],
  ["ports", "Ports", [{ name: "http", port: 80, default: true }]],
  ["socket_path", "SocketPath", "/run/web.sock"],
  ["tags", "Tags", ["a", "b"]],
  ["meta", "Meta", { Some_Key: "a" }],
  ["tagged_addresses", "TaggedAddresses", { lan: at, lan_ipv4: at, wan: at, wan_ipv6: at, virtual: at }],
  ["enable_tag_override", "EnableTagOverride", true],
  ["weights", "Weights", { passing: 3, warning: 2, critical: 1 }],
  ["locality", "Locality", { region: "eu", zone: "eu-1" }],
  ["check", "Check", TTL],
  ["check", "Check", {}, {}, "accepted"],
  ["checks", "Checks", [TTL, TCP]],
  ["kind", "Kind", "connect-proxy"],
  ["proxy", "Proxy", { destination_service_name: "db", upstreams: [{ destination_name: "a", local_bind_port: 1 }] }],
  ["connect", "Connect", { native: true }],
  ["connect", "Connect", { sidecar_service: {} }],
  ["connect", "Connect", { sidecar_service: { port: 81, check: { ...TTL, notes: "a" } } }],
];

/** Where a field can stand: the kind of the definition, and the definition around the fields. */
const OF_CHECK = { fields: CHECK_FIELDS, usual: TTL };
const PLACES = [
  ["a service", { fields: SERVICE_FIELDS, usual: {}, kind: "service", around: (fields) => fields }],
  ["a check", { ...OF_CHECK, kind: "check", around: (fields) => fields }],
  ["the check of a service", { ...OF_CHECK, kind: "service", around: (check) => ({ name: "web", check }) }],
  ["the checks of a service", { ...OF_CHECK, kind: "service", around: (check) => ({ name: "web", checks: [check] }) }],
] as const;

const DIFFERENCES = /^## Differences$[^]*?^#/m.exec(
  readFileSync(`${import.meta.dir}/../../../docs/reference/consul-compatibility.md`, "utf8"),
)[0];
let agent: TestAgent;

beforeAll(async () => {
  agent = await startAgent({ "checks.allow": ["127.0.0.0/8"], "checks.scripts": true });
  await agent.call("PUT /v1/agent/service/register", { Name: "web" });
});

afterAll(async () => {
  await stopAgents();
  await tcp.stop(true);
  udp.close();
});

const isBlock = (value) => typeof value === "object" && !Array.isArray(value);

/** `sign`: what stands between a name and its block. */
function hclOf(value, sign: string): string {
  if (Array.isArray(value)) return `[${value.map((one) => hclOf(one, sign)).join(", ")}]`;
  return isBlock(value) ? `{\n${hclBodyOf(value, sign)}\n}` : JSON.stringify(value);
}

function hclBodyOf(body: object, sign: string): string {
  const lines = Object.entries(body).map(([name, one]) => `${name} ${isBlock(one) ? sign : "="} ${hclOf(one, sign)}`);
  return lines.join("\n");
}

/** The bodies that an agent registers for this definition, in every form of a file. Text: why it is rejected. */
function bodiesFromFiles(kind: string, definition: object) {
  return [{ [kind]: definition }, { [`${kind}s`]: [definition] }]
    .flatMap((file) => [
      ["a.json", JSON.stringify(file)],
      ["a.hcl", hclBodyOf(file, "")],
      ["a.hcl", hclBodyOf(file, "=")],
    ])
    .map(([name, text]) => {
      const settings = new Settings();
      settings.addFile(name, parseConfig(name, text));
      try {
        return registrationsOf(settings, registrationProblem)[0].body;
      } catch (cause) {
        return String(cause);
      }
    });
}

describe.each(PLACES)("in %s", (_, { fields, kind, usual, around }) => {
  const commandsOf = (body) => (typeof body === "string" ? body : readDefinition(kind, body, "node"));

  for (const [snake, camel, value, others = usual, outcome = "used"] of fields)
    test(`${snake} is ${outcome} in files and in the API, in both spellings`, async () => {
      const base = { name: "web", ...others };
      const rest = Object.fromEntries(Object.entries(base).filter(([name]) => name !== snake));
      for (const spelling of [snake, camel]) {
        const definition = around({ ...rest, [spelling]: value });
        const { status, text } = await agent.call(`PUT /v1/agent/${kind}/register`, definition);
        const fromFiles = bodiesFromFiles(kind, definition).map(commandsOf);
        if (outcome === "rejected") {
          expect(status).toBe(400);
          for (const told of [text, ...fromFiles, DIFFERENCES]) expect(told).toContain(camel);
          continue;
        }
        expect([spelling, status, text]).toEqual([spelling, 200, ""]);
        for (const commands of fromFiles) expect(commands).toEqual(commandsOf(definition));
        if (outcome === "used") expect(commandsOf(definition)).not.toEqual(commandsOf(around(base)));
      }
    });
});
