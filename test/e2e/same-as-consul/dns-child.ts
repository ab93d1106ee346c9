// Fills the catalog, and reports the set of answers to each query, by each way of asking. See dns.test.ts.
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { decode, encode, RECURSION_DESIRED } from "dns-packet";
import { startNameServer } from "../../name-server.ts";
import { until } from "../../until.ts";
import { call, report, startSystem } from "./systems.ts";

const { executable, dnsConfig, names, otherTypes } = JSON.parse(process.argv[2]);
const [AGENT, UNBOUND, UNCACHED, UPSTREAM] = ["127.0.53.1", "127.0.53.2", "127.0.53.3", "127.0.53.9"];
const REPEATS = 200;

await startNameServer(UPSTREAM, new Map([1, 2, 3].map((at) => [`h${at}`, `127.0.9.${at}`])));
const settings = { addresses: { dns: AGENT }, ports: { dns: 53 }, recursors: [UPSTREAM], dns_config: dnsConfig };
const directory = await startSystem(executable, settings);

const NODES = {
  v4: (at) => ({ Address: `127.0.1.${at}`, NodeMeta: { rack: `r${at}` } }),
  v6: (at) => ({ Address: `fd00::${at}` }),
  dual: (at) => ({ Address: `127.0.2.${at}`, TaggedAddresses: { lan_ipv6: `fd00::2:${at}` } }),
  named: (at) => ({ Address: `h${at}.example.test` }),
};
const tagged = (kind: string, Address: string) => ({ TaggedAddresses: { [kind]: { Address, Port: 80 } } });
/** Each service has three instances: the kind of their nodes, their own fields, and their status. */
const SERVICES = {
  ipv4: ["v4", (at) => ({ Address: `127.0.3.${at}`, Tags: at === 1 ? ["first", "a.b"] : [] })],
  ipv6: ["v6", (at) => ({ Address: `fd00::3:${at}` })],
  mixed: ["v4", (at) => ({ Address: [`127.0.4.1`, "fd00::4:2", "h3.example.test"][at - 1] })],
  "tagged-ipv6": ["v4", (at) => ({ Address: `127.0.5.${at}`, ...tagged("lan_ipv6", `fd00::5:${at}`) })],
  "tagged-ipv4": ["v6", (at) => ({ Address: `fd00::6:${at}`, ...tagged("lan_ipv4", `127.0.6.${at}`) })],
  "tagged-twice": ["v4", (at) => ({ Address: `127.0.7.${at}`, ...tagged("lan_ipv4", `127.0.8.${at}`) })],
  hosts: ["v4", (at) => ({ Address: `h${at}.example.test` })],
  inner: ["v4", (at) => ({ Address: `v4-${at}.node.consul` })],
  "on-v4": ["v4", () => ({})],
  "on-v6": ["v6", () => ({})],
  "on-dual": ["dual", () => ({})],
  "on-named": ["named", () => ({})],
  sick: ["v4", () => ({}), (at) => ["passing", "warning", "critical"][at - 1]],
  "sick-hosts": ["named", () => ({}), (at) => ["passing", "warning", "critical"][at - 1]],
  dead: ["v4", () => ({}), () => "critical"],
};
for (const [Service, [kind, fieldsOf, statusOf = () => "passing"]] of Object.entries<any>(SERVICES)) {
  for (const at of [1, 2, 3])
    await call("PUT", "/catalog/register", {
      Node: `${kind}-${at}`,
      ...NODES[kind](at),
      Service: { Service, Port: 8000 + at, Weights: { Passing: 10, Warning: 1 }, ...fieldsOf(at) },
      Check: { CheckID: Service, Name: Service, ServiceID: Service, Status: statusOf(at) },
    });
  await call("POST", "/query", { Name: Service, Service: { Service } });
}

/** With the manual's file, whose last section gets `more`. */
async function startUnbound(address: string, more = "") {
  const page = readFileSync(join(import.meta.dir, "../../../docs/reference/dns.md"), "utf8");
  const own = `server:\n  interface: ${address}\n  username: ""\n  chroot: ""\n  pidfile: ""\n  use-syslog: no\n  verbosity: 0\n`;
  const manuals = /unbound\.conf\.d\/konsul\.conf\n([^`]+)/.exec(page)[1].replace("127.0.0.1@8600", AGENT);
  const others = `forward-zone:\n  name: "."\n  forward-addr: ${UPSTREAM}\n`;
  writeFileSync(join(directory, address), own + manuals + more + others);
  const unbound = Bun.spawn(["unbound", "-d", "-c", join(directory, address)], { stdout: "ignore", stderr: "ignore" });
  process.on("exit", () => unbound.kill("SIGKILL"));
  await until("Unbound listens", () => Bun.spawnSync(["ss", "-Hlun", "src", address]).stdout.length > 0);
}

const waiting = new Map<number, (response) => void>();
const socket = await Bun.udpSocket({
  hostname: "127.0.0.1",
  socket: { data: (_, bytes) => waiting.get(bytes.readUInt16BE(0))?.(decode(bytes)), error: () => undefined },
});
let lastId = 0;

/** Queries differ only in their ID, as those of resolvers do: a cookie would hide a cache. A lost one is repeated. */
async function ask(server: string, name: string, type: string) {
  const id = (lastId = (lastId + 1) % 65_536);
  const additionals = [{ type: "OPT", name: ".", udpPayloadSize: 4096 }];
  const query = encode({ type: "query", id, flags: RECURSION_DESIRED, questions: [{ name, type }], additionals });
  const response = new Promise((resolve) => waiting.set(id, resolve));
  socket.send(query, 53, server);
  const repeat = setInterval(() => socket.send(query, 53, server), 5000);
  return response.finally(() => clearInterval(repeat));
}

function textOf({ type, ttl, data }, hasTtl: boolean) {
  const { priority, weight, port, target, mname } = data;
  const text = { SRV: `${priority} ${weight} ${port} ${target}`, SOA: mname }[type] ?? String(data);
  return `${type} ${text}${hasTtl && ttl > 0 && ttl < 600 ? ` for ${ttl} s` : ""}`.toLowerCase();
}

async function answersFrom(server: string, name: string, type: string) {
  const answers = new Set<string>();
  const askOnce = async () => {
    const { rcode, answers: records } = await ask(server, name, type);
    const texts = records.map((record) => textOf(record, server === AGENT)).toSorted();
    answers.add([rcode, ...texts].join(", "));
  };
  // Unbound would send equal queries that arrive together upstream as one.
  const atOnce = server === AGENT ? 20 : 1;
  for (let count = 0; count < REPEATS; count += atOnce) await Promise.all(Array.from({ length: atOnce }, askOnce));
  return [...answers].toSorted();
}

/** Each lookup prints its addresses, and the canonical name in its first line. */
async function answersFromGlibc(name: string) {
  const child = Bun.spawn(["getent", "--no-addrconfig", "ahosts", ...Array.from({ length: REPEATS }, () => name)]);
  const lookups: string[] = (await child.stdout.text()).split(/^(?=\S+ +STREAM \S)/m).filter((lines) => lines !== "");
  const answers = lookups.map((lines): string => [...new Set<string>(lines.match(/^\S+/gm))].toSorted().join(", "));
  return [...new Set(answers), ...(lookups.length < REPEATS ? ["no address"] : [])].toSorted();
}

await startUnbound(UNBOUND);
// Unbound keeps even a TTL of 0 until the second ends, so it would repeat one random choice.
await startUnbound(UNCACHED, "  forward-no-cache: yes\n");
const situations = [];
for (const name of names) {
  const add = (way: string, type: string, outcome) => situations.push({ way, name, type, outcome });
  for (const type of ["A", "AAAA", "SRV", ...(otherTypes[name] ?? [])])
    add("directly", type, await answersFrom(AGENT, name, type));
  add("through glibc", "", await answersFromGlibc(name));
  if (!name.endsWith("consul")) continue;
  const ways = Object.entries({ SRV: UNBOUND, A: UNCACHED, AAAA: UNCACHED });
  const outcomes = await Promise.all(ways.map(async ([type, server]) => answersFrom(server, name, type)));
  for (const [at, [type]] of ways.entries()) add("through Unbound", type, outcomes[at]);
}
await report(situations);
