// The one list of situations in which Konsul may differ from Consul. The manual has the same sentences.
import { expect } from "bun:test";

const HEALTHY_BEHIND_DROPS = ["healthy", "on IPv4 only", "slow", "busy", "redirecting", "demanding a certificate"];

export const CHECK_DIFFERENCES = {
  "If a name's first address drops connections, a check tries the next one after half a second. Consul waits for up to 15 seconds.":
    ({ kind, state, target, consul }) =>
      target === "dropping-first.test" &&
      consul === "critical" &&
      (HEALTHY_BEHIND_DROPS.includes(state) || kind === "https without verification"),
};

/** An outcome is a set of answers, each such as "NOERROR, a 127.0.9.1, cname h1.example.test". */
const recordsOf = (outcome: readonly string[]) => outcome.flatMap((answer) => answer.split(", ").slice(1));
const isOfType = (type: string) => (record: string) => ["cname", type.toLowerCase()].includes(record.split(" ")[0]);
const hasCname = (answer: string) => answer.includes(", cname ");
const ADDRESS_TYPES = ["A", "AAAA", ""];

export const DNS_DIFFERENCES = {
  "DNS returns only records of the requested type. Consul returns a name's addresses for some other types too, and the domain's NS and SOA records for every name.":
    ({ name, type, consul, konsul }) => {
      if (["NS", "SOA"].includes(type))
        return name !== "consul" && recordsOf(konsul).every((one) => one.startsWith("cname"));
      const wanted = recordsOf(consul).filter(isOfType(type));
      return (
        !["", "ANY"].includes(type) &&
        wanted.length < recordsOf(consul).length &&
        wanted.join() === recordsOf(konsul).join()
      );
    },
  "A node or service that has only host names returns its CNAME for every type, and a service with an IP address never returns one.":
    ({ name, type, konsul }) =>
      !ADDRESS_TYPES.includes(type) &&
      (name.startsWith("mixed.") ? type !== "SRV" && konsul.join() === "NOERROR" : konsul.every(hasCname)) &&
      (type !== "SRV" || name.includes(".node.")),
  "`NXDOMAIN` means that no name exists there or below, whatever the type. So `service.consul` exists, and the names of an unknown datacenter do not.":
    ({ name, konsul }) =>
      ["consul", "service.consul"].includes(name)
        ? konsul.every((answer) => answer.startsWith("NOERROR"))
        : /^missing\.node\.|\.nowhere\./.test(name) && konsul.join() === "NXDOMAIN",
  "A tagged address only adds the other IP version. Consul prefers it to the address, also in SRV records.": ({
    name,
    type,
    konsul,
  }) =>
    name.startsWith("tagged-twice.")
      ? /127\.0\.7\.1|7f000701/.test(konsul.join())
      : /^(?:tagged-|on-dual|dual-)/.test(name) && ["SRV", "ANY"].includes(type) && recordsOf(konsul).length > 1,
  "Names of the form `_NAME._TAG` have no CNAME. They also work for prepared queries, and have addresses without `.service`.":
    ({ name, type, consul, konsul }) =>
      /^_hosts\._tcp\.service\.|^_hosts\._tcp\.query\.|^_ipv4\._tcp\.consul/.test(name) &&
      !konsul.some(hasCname) &&
      (type !== "SRV" || (consul.join() === "NXDOMAIN" && recordsOf(konsul).length === 3)),
};

/** Fails for a difference that is not listed, and with `areAllMet` for a listed one that no situation shows. */
export function expectOnlyListed(situations, listed: Record<string, (situation) => boolean>, areAllMet = true) {
  const differing = situations.filter(({ consul, konsul }) => !Bun.deepEquals(consul, konsul));
  expect(differing.filter((one) => !Object.values(listed).some((covers) => covers(one)))).toEqual([]);
  if (areAllMet) expect(Object.keys(listed).filter((sentence) => !differing.some(listed[sentence]))).toEqual([]);
}
