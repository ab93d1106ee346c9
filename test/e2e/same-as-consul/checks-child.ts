// Registers every kind of check for every target and state, and reports their first results. See checks.test.ts.
import { writeFileSync } from "node:fs";
import { make } from "../../../src/transport/testing/make-certificate.ts";
import { until } from "../../until.ts";
import { serve, STATES, TIMEOUT_MS } from "./checked-services.ts";
import { call, report, startSystem } from "./systems.ts";

const { executable, isConsul, hasIpv6, usesAgentTls, targets } = JSON.parse(process.argv[2]);

if (!hasIpv6) writeFileSync("/proc/sys/net/ipv6/conf/all/disable_ipv6", "1");
await Bun.$`iptables --wait -A INPUT -d 127.0.0.20 -p tcp -j REJECT --reject-with tcp-reset`;
await Bun.$`iptables --wait -A INPUT -d 127.0.0.21 -j DROP`;

const ca = await make("ca", undefined);
const names = targets.map((host) => ({
  type: /^[\d[]/.test(host) ? "ip" : "dns",
  value: host.replaceAll(/[[\]]/g, ""),
}));
// With its own files, Consul 1.7 expects the name of its node. Later releases expect that of the target, as Konsul does.
names.push({ type: "dns", value: "agent" });
const pairOf = async (...words) => {
  const { cert, key } = await make("service", ...words);
  return { cert, key };
};
const tls = {
  healthy: await pairOf(ca, names),
  expired: await pairOf(ca, names, { beginsInDays: -2, days: -1 }),
  "self-signed": await pairOf(undefined, names),
  "for another name": await pairOf(ca, [{ type: "dns", value: "other.test" }]),
};

const ports = new Map<string, number>();
for (const [protocol, states] of Object.entries(STATES))
  for (const state of states) {
    const port = 9000 + ports.size;
    ports.set(`${protocol} ${state}`, port);
    await serve(protocol, state, { port, hasIpv6, tls, ca: ca.cert });
  }

/**
 * Each kind: the protocol of its services, and its definition. Consul 1.7 lacks the last four, so it checks the same
 * service with the kind `like`, in the states in which both must agree.
 */
const KINDS = {
  http: { protocol: "http", of: (at) => ({ HTTP: `http://${at}/` }) },
  https: { protocol: "https", of: (at) => ({ HTTP: `https://${at}/` }) },
  "https without verification": { protocol: "https", of: (at) => ({ HTTP: `https://${at}/`, TLSSkipVerify: true }) },
  tcp: { protocol: "http", of: (at) => ({ TCP: at }) },
  grpc: { protocol: "grpc", of: (at) => ({ GRPC: at }) },
  "grpc with TLS": { protocol: "grpc with TLS", of: (at) => ({ GRPC: at, GRPCUseTLS: true }) },
  "tcp with TLS": {
    protocol: "https",
    like: "https",
    // With TLS 1.3, a server rejects a client's certificate only after the handshake.
    except: ["slow", "failing", "demanding a certificate"],
    of: (at) => ({ TCP: at, TCPUseTLS: true }),
  },
  h2ping: {
    protocol: "grpc",
    like: "grpc",
    except: ["slow", "failing"],
    of: (at) => ({ H2PING: at, H2PingUseTLS: false }),
  },
  "h2ping with TLS": {
    protocol: "grpc with TLS",
    like: "grpc with TLS",
    except: ["slow", "failing"],
    of: (at) => ({ H2PING: at }),
  },
  udp: { protocol: "udp", like: "http", of: (at) => ({ UDP: at }) },
};
const SCRIPTS = {
  healthy: "echo ok",
  busy: "echo later; exit 1",
  failing: "echo down; exit 2",
  killed: "echo ending; kill -9 $$",
  silent: "sleep 600",
  "with much output": "head -c 5000000 /dev/zero | tr '\\0' x",
  "writing to /dev/stdout": "echo ok > /dev/stdout",
  "failing through /dev/stderr": "echo down > /dev/stderr && exit 2",
};

const TIMES = { Interval: "10s", Timeout: `${TIMEOUT_MS}ms` };
const situations = Object.entries<any>(KINDS).flatMap(([kind, { protocol, like = kind, except = [] }]) => {
  const used = KINDS[isConsul ? like : kind];
  const states = STATES[protocol].filter((state) => !except.includes(state));
  return states.flatMap((state) =>
    targets.map((target) => {
      const check = { ...used.of(`${target}:${ports.get(`${used.protocol} ${state}`)}`), ...TIMES };
      return { kind, state, target, check };
    }),
  );
});
const add = (kind: string, state: string, check: object) => situations.push({ kind, state, target: "", check });
for (const [state, line] of Object.entries(SCRIPTS)) add("script", state, { Args: ["sh", "-ec", line], ...TIMES });
add("script", "missing", { Args: ["/no/such/program"], ...TIMES });
add("ttl", "silent", { TTL: "1s", Status: "passing" });
for (const state of ["passing", "warning", "critical"]) add("alias", state, { AliasService: state });

const own = await pairOf(ca, [{ type: "dns", value: "agent.test" }]);
const files = { "ca.pem": ca.cert, "cert.pem": own.cert, "key.pem": own.key };
const agentTls = { enable_agent_tls_for_checks: true, ca_file: "ca.pem", cert_file: "cert.pem", key_file: "key.pem" };
// Without the agent's files, its CA is one of the system's.
const [settings, variables] = usesAgentTls ? [agentTls, {}] : [{}, { SSL_CERT_FILE: "ca.pem" }];
await startSystem(executable, { enable_script_checks: true, ...settings }, files, variables);

for (const Status of ["passing", "warning", "critical"])
  await call("PUT", "/agent/service/register", { Name: Status, Check: { TTL: "1h", Status } });
const checks = situations.map(({ check, state }, at) => ({
  state,
  check: { CheckID: `check-${at}`, Name: "check", ...check },
}));
const checksIn = (isWanted: (state: string) => boolean) =>
  checks.filter(({ state }) => isWanted(state)).map(({ check }) => check);
async function register(name: string, list: readonly object[]) {
  for (let at = 0; at < list.length; at += 50)
    await call("PUT", "/agent/service/register", { Name: `${name}-${at}`, Checks: list.slice(at, at + 50) });
}

await register(
  "quick",
  checksIn((state) => state !== "slow"),
);
// Konsul starts all checks at once, and Consul spreads them. Behind hundreds of handshakes, a slow one would time out.
if (!isConsul)
  await until("the handshakes are over", async () => call("GET", "/agent/checks"), {
    is: (all) => checksIn((state) => state === "expired").every(({ CheckID }) => all[CheckID].Output !== ""),
    everyMs: 500,
  });
await register(
  "slow",
  checksIn((state) => state === "slow"),
);

const results = await until("each check has run", async () => call("GET", "/agent/checks"), {
  is: (all) => situations.every((_, at) => all[`check-${at}`].Output !== ""),
  everyMs: 1000,
});
await report(
  situations.map(({ kind, state, target }, at) => {
    const { Status, Output } = results[`check-${at}`];
    return { kind, state, target, outcome: { status: Status, output: Output.slice(0, 200) } };
  }),
);
