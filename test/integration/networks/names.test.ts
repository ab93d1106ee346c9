// Konsul resolves a name as the host's other programs do, and keeps an address through an outage until its TTL ends.
import { describe, expect, test } from "bun:test";
import { FAILURES } from "../../name-server.ts";
import { requires } from "../../requires.ts";
import { runOnOwnHost } from "./own-host.ts";

/** The second is RHEL's. */
const SOURCES = ["files dns", "files dns myhostname", "dns files"];
const SERVERS = [
  ["works"],
  ...FAILURES.flatMap((failure) => [[failure], [failure, "works"], ["works", failure], [failure, failure]]),
  ["SERVFAIL", "works", "silent"],
  ["SERVFAIL", "silent", "works"],
];
const INVALID_LINES = [
  "nameserver",
  "nameserver localhost",
  "nameserver 127.0.53.8nameserver 127.0.53.9",
  "nameserver 127.0.53",
  "nameserver 127.0.53.256",
  "nameserver fe80::1%nothing",
  "search",
  "options ndots:x bogus",
  "sortlist x",
  "<<<<<<< HEAD",
];

async function expectAsSystem(sources: string, states: readonly string[], { firstLine = "", domain = "test" } = {}) {
  const servers = states.map((_, at) => `nameserver 127.0.53.${at + 1}\n`).join("");
  const files = {
    "resolv.conf": `${firstLine}\n${servers}options timeout:1 attempts:1\n`,
    "nsswitch.conf": `hosts: ${sources}\n`,
    hosts: `127.0.1.3 listed.${domain}\n`,
  };
  const { cached, konsul, system } = await runOnOwnHost("names-child.ts", files, { states, domain });
  expect({ cached, konsul }).toEqual({ cached: ["127.0.1.1", "127.0.1.1"], konsul: system });
  return system;
}

describe.if(requires("permission to mount", "network namespaces", "getent"))("names", () => {
  test.concurrent.each(SOURCES.flatMap((sources) => SERVERS.map((states) => [sources, states.join(", ")])))(
    "with the sources %s and name servers: %s",
    async (sources, states) => {
      await expectAsSystem(sources, states.split(", "));
    },
  );

  test.concurrent.each(SERVERS.map((states) => states.join(", ")))(
    "under .local, with name servers: %s",
    async (states) => {
      await expectAsSystem("files dns", states.split(", "), { domain: "corp.local" });
    },
  );

  test("a name of the hosts file under .local does not wait for a silent name server", async () => {
    // With these options, a wait for DNS would outlast the test.
    const files = {
      "resolv.conf": "nameserver 127.0.53.1\noptions timeout:30 attempts:5\n",
      "nsswitch.conf": "hosts: files dns\n",
      hosts: "127.0.1.3 listed.local\n",
    };
    expect(await runOnOwnHost("listed-child.ts", files, {})).toEqual(["127.0.1.3"]);
  }, 60_000);

  test("a name that moves is followed, although other names hang at the second name server", async () => {
    const files = {
      "resolv.conf": "nameserver 127.0.53.1\nnameserver 127.0.53.2\noptions timeout:30\n",
      "nsswitch.conf": "hosts: files dns\n",
    };
    expect(await runOnOwnHost("moved-child.ts", files, {})).toEqual(["127.0.1.2"]);
  });

  test("the system is not asked while a name server is silent and none works, as its lookup would block a thread", async () => {
    // With these options, the system's lookup would outlast the test.
    const files = {
      "resolv.conf": "nameserver 127.0.53.1\nnameserver 127.0.53.2\noptions timeout:30 attempts:5\n",
      "nsswitch.conf": "hosts: files dns\n",
    };
    expect(await runOnOwnHost("silent-child.ts", files, {})).toBe("DNS_ESERVFAIL");
  }, 60_000);

  test.concurrent.each(INVALID_LINES)("with the line %p in resolv.conf", async (line) => {
    expect(await expectAsSystem("files dns", ["works"], { firstLine: line })).toEqual(["127.0.1.2", "127.0.1.3", ""]);
  });
});
