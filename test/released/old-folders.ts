import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { temporaryFolder } from "../e2e/agent-process.ts";
import { freePorts } from "../e2e/free-ports.ts";
import { until } from "../until.ts";
import { recordedPath, RELEASES, type OldFolder, type Release } from "./releases.ts";
import { launchAgent } from "./shifted-clock.ts";

export const [HTTP_PORT, PEER_PORT] = [26_971, 26_970];
const LOCK_PORT = 26_969;
export const CALM = ["--heartbeat-timeout=3s", "--election-timeout=3s", "--leader-lease-timeout=3s"];

/** The test files that use recorded addresses. No two use the same ones, so they can run at the same time. */
const LOCK_HOSTS = {
  released: "127.0.26.1",
  folders: "127.0.26.2",
  secure: "127.0.26.3",
  behind: "127.0.26.4",
  unattended: "127.0.26.5",
  recovery: "127.0.26.6",
  large: "127.0.26.7",
  records: "127.0.26.8",
};

/** The addresses exist once on a machine, so another run of that file waits until the answer is stopped. */
export async function holdAddresses(file: keyof typeof LOCK_HOSTS) {
  return until(
    "no other run uses the addresses",
    () => {
      try {
        return Bun.listen({ hostname: LOCK_HOSTS[file], port: LOCK_PORT, socket: { data: () => undefined } });
      } catch {
        return undefined;
      }
    },
    { withinMs: 280_000 },
  );
}

export function unpackFolders(release = RELEASES[0]) {
  return unpack(release, "folders.tar.gz");
}

export function unpack(release: Release, archive: string) {
  const folder = temporaryFolder("promises");
  const { status, stderr } = spawnSync("tar", ["-xzf", recordedPath(release, archive), "-C", folder]);
  if (status !== 0) throw new Error(stderr.toString());
  return folder;
}

/** Starts the present executable on the recorded data of one node or of three, and answers when all are ready. */
export async function openOldFolder(release: Release, folder: OldFolder) {
  const { name, hasAcl, host, hasClientAgent, node = name } = folder;
  const all = unpackFolders(release);
  const common = (number: number) => [
    `--node-name=${release.hasConsulApi ? `${node}-${number}` : release.node}`,
    "--checks-allow=127.0.0.0/8",
    "--dns-port=0",
    ...(hasAcl ? ["--acl-enabled"] : []),
    ...(release.recordedOn === undefined ? [] : ["--history-keep=8784h", `--etcd-port=${freePorts(1)[0]}`]),
    // A slow start must not turn the client agent critical, which would end its sessions.
    ...(hasClientAgent ? ["--agents-join-tokens=for-machines", "--agents-ttl=1h", "--agents-forget-after=8784h"] : []),
  ];
  if (host === undefined) return [await start(join(all, name), `127.0.0.1:${freePorts(1)[0]}`, common(1))];
  return Promise.all(
    (hasClientAgent ? [1] : [1, 2, 3]).map(async (number) => {
      const ip = `127.0.26.${host + number}`;
      const peer = ["--raft", `--node-id=n${number}`, `--raft-bind-addr=${ip}:${PEER_PORT}`, "--join-token=released"];
      return start(join(all, `${name}-${number}`), `${ip}:${HTTP_PORT}`, [...common(number), ...peer, ...CALM]);
    }),
  );
}

/** Starts the client agent of a folder, and resolves when it responds. It needs no server for that. */
export async function openOldClientAgent(release: Release, { name, host }: OldFolder) {
  const [server, own] = [1, 2].map((number) => `127.0.26.${host + number}`);
  const flags = ["--client", "--node-name=app-1", `--join=${server}:${PEER_PORT}`, "--join-token=for-machines"];
  const directory = join(unpackFolders(release), `${name}-client`);
  launchAgent([`--host=${own}`, `--port=${HTTP_PORT}`, `--data-dir=${directory}`, "--dns-port=0", ...flags]);
  const url = `http://${own}:${HTTP_PORT}`;
  await until("the client agent responds", async () => (await fetch(`${url}/health/live`).catch(() => undefined))?.ok);
  return url;
}

async function start(folder: string, address: string, flags: readonly string[]) {
  const [host, port] = address.split(":");
  const agent = launchAgent([`--host=${host}`, `--port=${port}`, `--data-dir=${folder}`, ...flags]);
  const url = `http://${address}`;
  await untilReady(url, agent);
  return { url, ...agent };
}

export async function untilReady(url: string, { child, log }, ca?: string) {
  await until("the agent is ready", async () => {
    if ((await fetch(`${url}/health/ready`, { tls: { ca } }).catch(() => undefined))?.status === 200) return true;
    if (child.exitCode !== null) throw new Error(`${url} does not start: ${log()}`);
    return false;
  });
}
