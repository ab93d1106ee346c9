// etcd itself, to compare with. `ETCD` and `ETCDCTL` name other programs than those on the path.
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { freePorts } from "../../e2e/free-ports.ts";
import { until } from "../../until.ts";

export const ETCD = process.env["ETCD"] ?? Bun.which("etcd");
export const ETCDCTL = process.env["ETCDCTL"] ?? Bun.which("etcdctl");

export async function startEtcd(...flags: string[]) {
  return startEtcdWith(undefined, ...flags);
}

/** `secureUrl`: where it listens with TLS, beside the plain `url`. */
export async function startEtcdWith(secureUrl: string | undefined, ...flags: string[]) {
  const [port, peers] = freePorts(2);
  const folder = mkdtempSync(join(tmpdir(), "etcd-"));
  const [url, peerUrl] = [`http://127.0.0.1:${port}`, `http://127.0.0.1:${peers}`];
  const words = [
    `--data-dir=${folder}`,
    "--name=one",
    `--initial-cluster=one=${peerUrl}`,
    `--listen-client-urls=${[url, secureUrl].filter(Boolean).join()}`,
    `--advertise-client-urls=${url}`,
    `--listen-peer-urls=${peerUrl}`,
    `--initial-advertise-peer-urls=${peerUrl}`,
  ];
  const etcd = Bun.spawn([ETCD ?? "etcd", ...words, ...flags], { stdout: "ignore", stderr: "ignore" });
  const isReady = async () => (await fetch(`${url}/health`).catch(() => undefined))?.ok === true;
  await until("the server is ready", isReady);
  return {
    url,
    pid: etcd.pid,
    stop: async () => {
      etcd.kill("SIGKILL");
      await etcd.exited;
      rmSync(folder, { recursive: true, force: true });
    },
  };
}
