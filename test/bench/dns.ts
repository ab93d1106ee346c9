import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { startAgent, temporaryFolder, tracked } from "../e2e/agent-process.ts";
import { freePorts } from "../e2e/free-ports.ts";
import { say, type Bench } from "./bench.ts";
import { compare, inTurn, warm, type Contender, type Shape } from "./contest.ts";
import { record } from "./history.ts";
import { rounds, seconds } from "./options.ts";
import { missingTools } from "./tools.ts";
import type { Load } from "./wrk.ts";

const NAMES = 10_000;

/** Looks up the addresses of 10,000 services, from an agent and from dnsmasq. */
export const dns: Bench = {
  name: "dns",
  summary: "DNS questions, 64 under way, 10,000 names, beside dnsmasq with the same records",
  run: async () => {
    if (missingTools(["dnsmasq"]).length > 0) return say("dns: SKIPPED, there is no dnsmasq");
    const [own = 0, other = 0] = freePorts(2);
    const node = await startAgent(["--dev", `--dns-port=${own}`]);
    for (let at = 0; at < NAMES; at += 100) {
      await Promise.all(Array.from({ length: 100 }, async (_, offset) => register(node.url, at + offset)));
    }
    const hosts = join(temporaryFolder(), "hosts");
    const lines = Array.from({ length: NAMES }, (_, at) => `${addressOf(at)} service-${at}.service.consul`);
    writeFileSync(hosts, lines.join("\n"));
    const words = [
      "--keep-in-foreground",
      "--no-resolv",
      "--no-hosts",
      "--conf-file=/dev/null",
      `--addn-hosts=${hosts}`,
    ];
    const where = [
      "--user=root",
      "--listen-address=127.0.0.1",
      "--bind-interfaces",
      `--port=${other}`,
      "--dns-forward-max=1000",
    ];
    const dnsmasq = tracked(Bun.spawn(["dnsmasq", ...words, ...where], { stderr: "ignore" }));
    const pair = [contender("konsul", own, node.child.pid), contender("dnsmasq", other, dnsmasq.pid)] as const;
    await warm(pair);
    const samples = await inTurn(pair, { clients: 64, seconds: seconds(), rounds: rounds() });
    const { line } = compare("DNS questions, 64 under way", { pair, samples, aim: 1 });
    record("dns", { rounds: rounds(), seconds: seconds(), ...line });
  },
};

function addressOf(at: number): string {
  return `10.1.${Math.floor(at / 250)}.${(at % 250) + 1}`;
}

async function register(url: string, at: number): Promise<void> {
  const body = JSON.stringify({ name: `service-${at}`, address: addressOf(at), port: 80 });
  const { ok, status } = await fetch(`${url}/register`, { method: "PUT", body });
  if (!ok) throw new Error(`Registering service-${at} gave ${status}`);
}

function contender(name: string, port: number, pid: number): Contender {
  return {
    name,
    pids: () => [pid],
    term: async () => Promise.resolve(0),
    load: async (shape) => dnsLoad(port, NAMES, shape),
  };
}

/** Looks up `service-N.service.consul`, with N below `nameCount`. */
export async function dnsLoad(port: number, nameCount: number, shape: Shape): Promise<Load> {
  const words = [port, shape.clients, shape.seconds, nameCount].map(String);
  const child = tracked(
    Bun.spawn([process.execPath, join(import.meta.dir, "dns-load.ts"), ...words], { stdout: "pipe" }),
  );
  return JSON.parse(await new Response(child.stdout).text());
}
