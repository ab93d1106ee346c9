// Servers with the same ports at different loopback addresses, as one DNS name needs them. This needs Linux.
import { symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { until } from "../until.ts";
import { KONSUL, startAgent, temporaryFolder } from "./agent-process.ts";
import { freePorts } from "./free-ports.ts";
import { statusOf } from "./site.ts";

export const NAME = "servers.test";

export function ipOf(at: number): string {
  return `127.0.0.${at + 10}`;
}

export function loopbackHosts() {
  const folder = temporaryFolder();
  const [httpPort, peerPort] = freePorts(2);
  const hostsFile = join(folder, "hosts");
  const consulLink = join(folder, "consul");
  symlinkSync(KONSUL, consulLink);
  let inside: readonly string[] = [];
  const dataDir = (at: number) => join(folder, `n${at}`);
  const url = (at: number) => `http://${ipOf(at)}:${httpPort}`;
  const launch = async (executable: string, flags: readonly string[]) =>
    startAgent(flags, {}, { isReadyAwaited: false, executable, inside });
  return {
    peerPort,
    dataDir,
    url,
    /** Sets the addresses of `NAME`. The first call must precede the servers, which then need the permission to mount. */
    setName: (ips: readonly string[]) => {
      writeFileSync(hostsFile, ips.map((ip) => `${ip} ${NAME}\n`).join(""));
      inside = ["unshare", "--mount", "sh", "-c", 'mount --bind "$0" /etc/hosts && exec "$@"', hostsFile];
    },
    consul: async (at: number, ...more: readonly string[]) =>
      launch(consulLink, [
        "-server",
        `-node=n${at}`,
        `-data-dir=${dataDir(at)}`,
        `-bind=${ipOf(at)}`,
        `-client=${ipOf(at)}`,
        `-hcl=ports { http = ${httpPort} server = ${peerPort} dns = -1 }`,
        '-hcl=autopilot { server_stabilization_time = "1s" }',
        ...more,
      ]),
    konsul: async (at: number, ...more: readonly string[]) =>
      launch(KONSUL, [
        `--node-name=n${at}`,
        `--data-dir=${dataDir(at)}`,
        `--host=${ipOf(at)}`,
        `--port=${httpPort}`,
        `--raft-bind-addr=${ipOf(at)}:${peerPort}`,
        ...more,
      ]),
    /** Waits until these servers are the only voters, and any minority of them may fail. */
    untilWhole: async (servers: readonly number[]) => {
      const counts = async (at: number) => {
        const { voters, failure_tolerance: tolerance } = await statusOf(url(at));
        return [voters, tolerance];
      };
      await until(`${servers.length} servers vote`, () => Promise.all(servers.map(counts)), {
        equals: servers.map(() => [servers.length, Math.ceil(servers.length / 2) - 1]),
      });
    },
  };
}
