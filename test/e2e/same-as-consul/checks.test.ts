// Konsul and the real Consul run the same checks against the same services, and must come to the same status.
import { expect, test } from "bun:test";
import { requires } from "../../requires.ts";
import { CHECK_DIFFERENCES, expectOnlyListed } from "./differences.ts";
import { NEEDS, outcomesOf } from "./systems.ts";

/** Connections to 127.0.0.20 are refused, and those to 127.0.0.21 are dropped. No route leads to 2001:db8::1. */
const NAMES = {
  localhost: ["127.0.0.1", "::1"],
  "several.test": ["127.0.0.11", "127.0.0.12", "127.0.0.13"],
  "refusing-first.test": ["127.0.0.20", "127.0.0.11"],
  "dropping-first.test": ["127.0.0.21", "127.0.0.11"],
  "unrouted.test": ["2001:db8::1", "127.0.0.11"],
};
const ETC = {
  hosts: Object.entries(NAMES)
    .flatMap(([name, addresses]) => addresses.map((address) => `${address} ${name}\n`))
    .join(""),
  "host.conf": "multi on\n",
  "nsswitch.conf": "hosts: files\n",
  "resolv.conf": "nameserver 127.0.53.1\n",
};
const targets = ["127.0.0.1", "[::1]", ...Object.keys(NAMES)];

/** What the output of a critical check must say. */
const CAUSES = {
  refusing: /connection refused/,
  silent: /no answer within 12000 ms|TTL/,
  expired: /certificate has expired/,
  "self-signed": /certificate is signed by itself/,
  "for another name": /certificate is for another name/,
  "redirecting for ever": /redirects/,
  "failing through /dev/stderr": /^down$/,
  missing: /no such command/,
};

function causeOf({ state, target }, hasIpv6: boolean): RegExp {
  if (target === "[::1]" && !hasIpv6) return /no route to the network/;
  if (target === "dropping-first.test" && state === "refusing") return CAUSES.silent;
  return CAUSES[state] ?? /./;
}

test.if(requires(...NEEDS)).each([
  { host: "with IPv6", hasIpv6: true, usesAgentTls: false },
  { host: "without IPv6", hasIpv6: false, usesAgentTls: false },
  { host: "whose checks have the agent's certificate", hasIpv6: true, usesAgentTls: true },
])("on a host $host, each check has Consul's status, and names the cause of a failure", async (host) => {
  const all = await outcomesOf("checks-child.ts", ETC, { ...host, targets });
  const statuses = all.map(({ consul, konsul, ...one }) => ({ ...one, consul: consul.status, konsul: konsul.status }));
  expectOnlyListed(statuses, CHECK_DIFFERENCES);

  const critical = all.filter(({ konsul }) => konsul.status === "critical");
  expect(critical.filter((one) => !causeOf(one, host.hasIpv6).test(one.konsul.output))).toEqual([]);
  const statusOf = (kind: string, state: string) =>
    statuses.find((one) => one.kind === kind && one.state === state && one.target === "localhost").konsul;
  expect([statusOf("https", "slow"), statusOf("https", "demanding a certificate")]).toEqual([
    "passing",
    host.usesAgentTls ? "passing" : "critical",
  ]);
});
