// A real S3 server for tests: MinIO, which `scripts/test --all` installs with micromamba.
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { AwsClient } from "aws4fetch";
import { createAuthority, issueForServer, newKey } from "../../src/pki/index.ts";
import { afterTests } from "../clean-up.ts";
import { freePorts } from "../e2e/free-ports.ts";
import { reportLog, until } from "../until.ts";

const INSTALLED = join(import.meta.dir, "..", "..", ".cache", "minio", "bin", "minio");
const MINIO = existsSync(INSTALLED) ? INSTALLED : Bun.which("minio");

/** For `requires`. */
export const S3_SERVER = ["minio, on the PATH or from micromamba", MINIO !== null] as const;

const ROOT_USER = { accessKeyId: "konsul-test", secretAccessKey: "konsul/test+secret" };

export type S3Server = Awaited<ReturnType<typeof startS3Server>>;

/**
 * Starts a server with the bucket `backups`, which ends with the tests at the latest. `settings` are an agent's
 * `backup.s3.*`. With `hasTls` its certificate is from a private CA.
 */
export async function startS3Server({ hasTls = false, region = "us-east-1" } = {}) {
  const directory = mkdtempSync(join(tmpdir(), "konsul-s3-"));
  const address = `127.0.0.1:${freePorts(1)[0]}`;
  const endpoint = `${hasTls ? "https" : "http"}://${address}`;
  const ca = hasTls ? await writeCertificates(directory) : undefined;
  const log = join(directory, "log");
  const child = Bun.spawn([MINIO!, "server", "--address", address, "--certs-dir", "certs", "data"], {
    cwd: directory,
    stdout: "ignore",
    stderr: Bun.file(log),
    env: {
      HOME: directory,
      MINIO_ROOT_USER: ROOT_USER.accessKeyId,
      MINIO_ROOT_PASSWORD: ROOT_USER.secretAccessKey,
      MINIO_SITE_REGION: region,
      MINIO_UPDATE: "off",
      MINIO_CALLHOME_ENABLE: "off",
      MINIO_BROWSER: "off",
      // Its own limit follows the free memory.
      MINIO_API_REQUESTS_MAX: "256",
    },
  });
  const forgetLog = reportLog("minio", () => (existsSync(log) ? readFileSync(log, "utf8") : ""));
  const stop = async () => {
    child.kill("SIGKILL");
    await child.exited;
    forgetLog();
    rmSync(directory, { recursive: true, force: true });
  };
  afterTests(stop);

  /** A request with all permissions. */
  const request = async (path: string, init: RequestInit = {}, service = "s3") => {
    const signed = await new AwsClient({ ...ROOT_USER, region, service }).sign(endpoint + path, init);
    return fetch(signed, { proxy: false, ...(ca && { tls: { ca } }) });
  };
  const status = async () => (await request("/backups", { method: "PUT" }).catch(() => undefined))?.status;
  await until("MinIO has created the bucket", status, { is: (code) => code === 200 || code === 409 });

  const fileOf = (values: Record<string, string>) => {
    const file = join(directory, `credentials-${crypto.randomUUID()}`);
    const lines = Object.entries(values).map(([name, value]) => `aws_${name} = ${value}\n`);
    writeFileSync(file, `[default]\n${lines.join("")}`, { mode: 0o600 });
    return file;
  };
  const settings = {
    "backup.s3.endpoint": endpoint,
    "backup.s3.credentials_file": fileOf({
      access_key_id: ROOT_USER.accessKeyId,
      secret_access_key: ROOT_USER.secretAccessKey,
    }),
    ...(hasTls && { "backup.s3.ca_file": join(directory, "ca.pem") }),
  };
  return {
    endpoint,
    child,
    stop,
    request,
    newUrl,
    settings,
    /** An agent's flags for a new URL. */
    newFlags: () =>
      Object.entries({ "backup.url": newUrl(), ...settings }).map(
        ([name, value]) => `--${name.replaceAll(/[._]/g, "-")}=${value}`,
      ),
    /** A file with temporary credentials that allow only these actions, such as `s3:GetObject`. */
    credentialsFor: async (actions: readonly string[]) => {
      const Statement = [{ Effect: "Allow", Action: actions, Resource: ["arn:aws:s3:::*"] }];
      const Policy = JSON.stringify({ Version: "2012-10-17", Statement });
      const body = new URLSearchParams({ Action: "AssumeRole", Version: "2011-06-15", Policy }).toString();
      const headers = { "content-type": "application/x-www-form-urlencoded" };
      const assume = async () => (await request("/", { method: "POST", headers, body }, "sts")).text();
      const xml = await until("MinIO issues credentials", assume, { is: (text) => text.includes("<SessionToken>") });
      const field = (name: string) => new RegExp(`<${name}>(.*?)<`).exec(xml)![1];
      return fileOf({
        access_key_id: field("AccessKeyId"),
        secret_access_key: field("SecretAccessKey"),
        session_token: field("SessionToken"),
      });
    },
  };
}

/** A URL with a prefix of its own. */
function newUrl(): string {
  return `s3://backups/${crypto.randomUUID()}`;
}

async function writeCertificates(directory: string) {
  const authority = await createAuthority();
  const { privateKey, publicKey } = newKey();
  const terms = { publicKey, now: Date.now(), lifetimeMs: 86_400_000 };
  mkdirSync(join(directory, "certs"));
  writeFileSync(join(directory, "certs", "public.crt"), await issueForServer(authority, ["127.0.0.1"], terms));
  writeFileSync(join(directory, "certs", "private.key"), privateKey);
  writeFileSync(join(directory, "ca.pem"), authority.root.toString());
  return authority.root.toString();
}
