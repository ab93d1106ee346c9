// A second real S3 server for tests: SeaweedFS, which `scripts/test --all` installs with micromamba.
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { AwsClient } from "aws4fetch";
import { afterTests } from "../clean-up.ts";
import { freePorts } from "../e2e/free-ports.ts";
import { reportLog, until } from "../until.ts";

const INSTALLED = join(import.meta.dir, "..", "..", ".cache", "seaweedfs", "bin", "weed");
const WEED = existsSync(INSTALLED) ? INSTALLED : Bun.which("weed");

/** For `requires`. */
export const SEAWEED_SERVER = [["weed, on the PATH or from micromamba", WEED !== null], "permission to mount"] as const;

const USERS = { admin: ["Admin"], konsul: ["Read", "Write", "List"] };
const SECRET = "konsul/test+secret";
/** Its sockets are in /tmp, whatever TMPDIR says. The descriptor keeps a program below /tmp within reach. */
const WITH_PRIVATE_TMP = 'exec 3<"$0" && mount --bind tmp /tmp && exec /proc/self/fd/3 "$@"';

export type SeaweedServer = Awaited<ReturnType<typeof startSeaweedServer>>;

/**
 * Starts a server on loopback with the bucket `backups`. `settings` are an agent's `backup.s3.*`.
 * With `etcd`, an address, its filer keeps the metadata there.
 */
export async function startSeaweedServer({ etcd }: { readonly etcd?: string } = {}) {
  const directory = mkdtempSync(join(tmpdir(), "konsul-seaweed-"));
  for (const name of ["tmp", "tmp/.seaweedfs", "data"]) mkdirSync(join(directory, name));
  const identities = Object.entries(USERS).map(([name, actions]) => ({
    name,
    actions,
    credentials: [{ accessKey: name, secretKey: SECRET }],
  }));
  writeFileSync(join(directory, "s3.json"), JSON.stringify({ identities }));
  // In its home directory: the private /tmp may hide the path of the working directory.
  if (etcd !== undefined)
    writeFileSync(join(directory, "tmp/.seaweedfs/filer.toml"), `[etcd]\nenabled = true\nservers = "${etcd}"\n`);
  const listeners = ["s3", "master", "volume", "filer"].flatMap((part) => [`${part}.port`, `${part}.port.grpc`]);
  const ports = freePorts(listeners.length);
  const flags = [
    ...listeners.map((name, at) => `-${name}=${ports[at]}`),
    ..."-ip=127.0.0.1 -master.telemetry=false -master.peers=none -master.volumeSizeLimitMB=256".split(" "),
    ..."-dir=data -volume.max=100 -volume.minFreeSpace=0 -s3 -s3.config=s3.json -s3.port.iceberg=0".split(" "),
  ];
  const log = join(directory, "log");
  const child = Bun.spawn(["unshare", "--mount", "sh", "-c", WITH_PRIVATE_TMP, WEED!, "server", ...flags], {
    cwd: directory,
    stdout: "ignore",
    stderr: Bun.file(log),
    env: { HOME: "/tmp", PATH: process.env["PATH"] },
  });
  const forgetLog = reportLog("seaweedfs", () => (existsSync(log) ? readFileSync(log, "utf8") : ""));
  const stop = async () => {
    child.kill("SIGKILL");
    await child.exited;
    forgetLog();
    rmSync(directory, { recursive: true, force: true });
  };
  afterTests(stop);

  const endpoint = `http://127.0.0.1:${ports[0]}`;
  const admin = new AwsClient({ accessKeyId: "admin", secretAccessKey: SECRET, region: "us-east-1", service: "s3" });
  /** A request with all permissions. */
  const request = async (path: string, init: RequestInit = {}) =>
    fetch(await admin.sign(endpoint + path, init), { proxy: false });
  const untilPut = async (path: string, body = "") => {
    const status = async () => (await request(path, { method: "PUT", body }).catch(() => undefined))?.status;
    await until(`SeaweedFS has created ${path}`, status, { is: (code) => code === 200 || code === 409 });
  };
  await untilPut("/backups");
  await untilPut("/backups/ready", "x");
  const file = join(directory, "credentials");
  writeFileSync(file, `[default]\naws_access_key_id = konsul\naws_secret_access_key = ${SECRET}\n`, { mode: 0o600 });
  return { stop, request, settings: { "backup.s3.endpoint": endpoint, "backup.s3.credentials_file": file } };
}
