import { readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { link, startDatacenter } from "../../api/linked.ts";
import { until, untilLines } from "../../until.ts";
import { konsul, startAgent, temporaryFolder } from "../agent-process.ts";
import { freePorts } from "../free-ports.ts";
import type { Held } from "./heap-owners.ts";
import { send } from "./operations.ts";

/** Servers and a client agent from the files of `konsul init`: with TLS, ACLs, audit log, history, continuous backup and a link. */
export async function startSecured(serverCount: number) {
  const folder = temporaryFolder();
  await konsul(["init", "--servers=127.0.0.1", `--backup=file://${temporaryFolder()}`, `--out=${folder}`]);
  const token = /KONSUL_TOKEN=(\S+)/.exec(readFileSync(join(folder, "admin.env"), "utf8"))[1];
  const peers = freePorts(serverCount).map((port) => `127.0.0.1:${port}`);
  const neighbour = await startDatacenter("west", { "acl.enabled": true });
  const agents = [];
  for (const [at, role] of [...peers.map((_, place) => `server ${place}`), "client agent"].entries()) {
    const [port, etcdPort, dnsPort] = freePorts(3);
    const isServer = at < peers.length;
    const report = join(folder, `heap-${at}`);
    const flags = [
      `--config=${join(folder, isServer ? "server.yaml" : "client.yaml")}`,
      `--data-dir=${temporaryFolder()}`,
      `--node-name=node-${at}`,
      "--host=127.0.0.1",
      `--port=${port}`,
      `--etcd-port=${etcdPort}`,
      `--dns-port=${dnsPort}`,
      `--join=${peers[0]}`,
      ...(isServer ? [`--node-id=node-${at}`, `--raft-bind-addr=${peers[at]}`] : []),
    ];
    const environment = {
      BUN_OPTIONS: `--preload=${join(import.meta.dir, "probe.ts")}`,
      HEAP_REPORT: report,
      ...(isServer && { KONSUL_RAFT_BOOTSTRAP_WAIT: "0s" }),
    };
    const { child } = await startAgent(flags, environment, { isReadyAwaited: false });
    const host = isServer ? "https://127.0.0.1" : "http://127.0.0.1";
    const target = {
      url: `${host}:${port}`,
      etcd: `${host}:${etcdPort}`,
      dnsPort,
      token,
      neighbourToken: neighbour.token,
    };
    await until(`${role} is ready`, async () => send(target, "GET /health/ready").catch(() => false), { everyMs: 250 });
    agents.push({ ...target, role, pid: child.pid, heaps: async () => heapsOf(child, report, isServer ? 6 : 1) });
  }
  await link(agents[0], neighbour, { addresses: [agents[0].url] });
  return agents;
}

/** The live heap of each thread. */
async function heapsOf(child: Bun.Subprocess, report: string, threadCount: number) {
  rmSync(report, { force: true });
  child.kill("SIGWINCH");
  const lines = await untilLines(report, ({ length }) => length >= threadCount);
  return new Map<string, Map<string, Held>>(
    lines.map((line) => JSON.parse(line)).map(([thread, held]) => [thread, new Map(held)]),
  );
}
