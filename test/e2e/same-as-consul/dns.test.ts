// Konsul and the real Consul get the same catalog, and 200 equal queries must give the same set of answers at both.
import { describe, expect, test } from "bun:test";
import { requires } from "../../requires.ts";
import { DNS_DIFFERENCES, expectOnlyListed } from "./differences.ts";
import { NEEDS, outcomesOf } from "./systems.ts";

const ETC = {
  hosts: "",
  "nsswitch.conf": "hosts: dns\n",
  "resolv.conf": "nameserver 127.0.53.1\noptions timeout:30\n",
};

const below = (end: string, words: string) => words.split(" ").map((word) => `${word}.${end}`);
/** These are queried with every type. */
const FORMS = [
  ...below("service.consul", "ipv4 mixed tagged-ipv6 hosts inner missing _ipv4._tcp _hosts._tcp"),
  ...below("query.consul", "ipv4 hosts"),
  ...below("node.consul", "v4-1 dual-1 named-1 missing"),
  ...below("addr.dc1.consul", "7f000301 fd000000000000000000000000030001"),
  ...below("0.127.in-addr.arpa", "1.1 1.3"),
  "service.consul",
  "consul",
];
/** These are queried for addresses and SRV records. `dns-child.ts` has the catalog. */
const VARIANTS = [
  ...below("service.consul", "ipv6 tagged-ipv4 tagged-twice on-v4 on-v6 on-dual on-named sick sick-hosts dead consul"),
  ...below("service.consul", "first.ipv4 a.b.ipv4 none.ipv4 _ipv4._first"),
  ...below("query.consul", "tagged-ipv6 on-named dead missing _hosts._tcp"),
  ...below("consul", "IPv4.Service.DC1 _ipv4._tcp v6-1.node ipv4.service.nowhere"),
  "h1.example.test",
];
const otherTypes = Object.fromEntries(FORMS.map((name) => [name, ["ANY", "CNAME", "TXT", "PTR", "NS", "SOA"]]));

const countsOf = (all, name: string, type: string) =>
  all.filter((one) => one.name === name && [type, ""].includes(one.type)).map(({ konsul }) => konsul.length);

describe.if(requires(...NEEDS, "unbound", "getent"))("DNS, directly, through glibc and through Unbound", () => {
  test("gives Consul's answers for every form of name and type", async () => {
    const all = await outcomesOf("dns-child.ts", ETC, { dnsConfig: {}, names: [...FORMS, ...VARIANTS], otherTypes });
    expectOnlyListed(all, DNS_DIFFERENCES);
    expect(countsOf(all, "hosts.service.consul", "A")).toEqual([3, 3, 3]);
  }, 900_000);

  test("gives them with a limit of one address, only passing instances, and TTLs", async () => {
    const dnsConfig = {
      a_record_limit: 1,
      only_passing: true,
      service_ttl: { ipv4: "7s", "ipv4*": "9s", "ip*": "11s" },
    };
    const names = [...below("service.consul", "ipv4 ipv6 tagged-ipv6 hosts sick"), "ipv4.query.consul"];
    const all = await outcomesOf("dns-child.ts", ETC, { dnsConfig, names, otherTypes: {} });
    expectOnlyListed(all, DNS_DIFFERENCES, false);
    expect(countsOf(all, "ipv4.service.consul", "A")).toEqual([3, 3, 3]);
  });
});
