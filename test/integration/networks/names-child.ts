// Resolves names before and after name servers fail, as a check does and as `getent` does. See names.test.ts.
import { resolveForCheck } from "../../../src/check/index.ts";
import { startNameServer } from "../../name-server.ts";

/** For each name server, its failure or "works". */
const { states, domain } = JSON.parse(process.argv[2]);
const names = new Map(Object.entries({ cached: "127.0.1.1", fresh: "127.0.1.2" }));
const servers = await Promise.all(states.map(async (_, at) => startNameServer(`127.0.53.${at + 1}`, names)));

const ours = async (name: string) => (await resolveForCheck(`${name}.${domain}`).catch(() => [])).join();
async function getent(name: string) {
  const lines = await Bun.spawn(["getent", "--no-addrconfig", "ahosts", `${name}.${domain}`]).stdout.text();
  return [...new Set(lines.match(/^\S+/gm))].join();
}

await ours("cached");
for (const [at, state] of states.entries()) if (state !== "works") servers[at].fail(state);
// The first lookup may end before the system has responded, and the second gets that result.
const cached = [await ours("cached"), await ours("cached")];
// If no name server responds, other names hang for up to half a minute: see hanging-names.test.ts.
const isHanging = states.includes("silent") && states.every((state) => ["silent", "stopped"].includes(state));
const others = isHanging ? [] : ["fresh", "listed", "missing"];
const [konsul, system] = await Promise.all([ours, getent].map(async (resolve) => Promise.all(others.map(resolve))));
console.log(JSON.stringify({ cached, konsul, system }));
process.exit(0);
