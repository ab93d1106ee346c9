import { afterAll, expect, test } from "bun:test";
import { chmodSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { generateHybridIdentity, generateIdentity, identityToRecipient } from "age-encryption";
import {
  applyReload,
  loadConfig,
  parseBackupUrl,
  readBackupKeys,
  readS3Credentials,
  redact,
  reloadProblem,
  securityFindings,
} from "./index.ts";

const directory = mkdtempSync(join(tmpdir(), "konsul-backup-settings-"));
afterAll(() => rmSync(directory, { recursive: true }));

function file(text, mode = 0o600) {
  const path = join(directory, crypto.randomUUID());
  writeFileSync(path, text);
  chmodSync(path, mode);
  return path;
}

const [KEY, OTHER] = [await generateIdentity(), await generateIdentity()];
const ON = { url: "s3://bucket/a", key: KEY };
const load = (backup, more = {}, isFileOnly = false) =>
  loadConfig({
    flags: new Map(),
    environment: {},
    isFileOnly,
    file: { name: "f", text: JSON.stringify({ backup, ...more }) },
  });

test.each([
  ["s3://bucket", { kind: "s3", bucket: "bucket", prefix: "" }],
  ["S3://my.bucket//a@b/c d/", { kind: "s3", bucket: "my.bucket", prefix: "a@b/c d/" }],
  ["file:///mnt/a%20b/", { kind: "directory", path: "/mnt/a b" }],
  ["file://localhost/", { kind: "directory", path: "/" }],
])("the URL %s is understood", (url, location) => {
  expect(parseBackupUrl(url).value).toEqual(location);
});

test.each([
  [{ ...ON, url: "/mnt/backup" }, "url", "put file://"],
  [{ ...ON, url: "file://mnt/backup" }, "url", "three slashes"],
  [{ ...ON, url: "https://id:canary@host/bucket" }, "url", "backup.s3.endpoint"],
  [{ ...ON, url: "s3://host:9000/bucket" }, "url", "backup.s3.endpoint"],
  [{ ...ON, url: "s3://id:canary/x@bucket/a" }, "url", "must not contain credentials"],
  [{ ...ON, url: "s3://bucket/a?secret=canary" }, "url", "must not contain ?"],
  [{ ...ON, url: "s3://bucket/../a" }, "url", ".."],
  [{ ...ON, url: "gs://bucket" }, "url", "must be s3://"],
  [{ url: ON.url }, "url", "needs a key"],
  [{ ...ON, encrypt: false }, "encrypt", "remove one"],
  [{ ...ON, key_file: file(KEY) }, "key_file", "conflicts"],
  [{ ...ON, key: "canary" }, "key", "is not a key"],
  [{ ...ON, key: KEY.slice(0, -1) }, "key", "incomplete"],
  [{ url: ON.url, key_file: KEY }, "key_file", "set backup.key"],
  [{ url: ON.url, key_file: join(directory, "none") }, "key_file", "no such file"],
  [{ url: ON.url, key_file: file("# nothing\n") }, "key_file", "contains no key"],
  [{ url: ON.url, key_file: file(`${KEY}\n${await identityToRecipient(KEY)}`) }, "key_file", "Line 2"],
  [{ restore_on_bootstrap: true }, "restore_on_bootstrap", "needs backup.url"],
  [{ read_only: true }, "read_only", "needs backup.url"],
  [{ ...ON, s3: { endpoint: "minio:9000" } }, "s3.endpoint", "must be a URL"],
  [{ ...ON, s3: { endpoint: "https://id:canary@minio" } }, "s3.endpoint", "credentials"],
  [{ ...ON, s3: { endpoint: "https://minio/bucket" } }, "s3.endpoint", "no path"],
  [{ ...ON, s3: { region: "a/b" } }, "s3.region", "name of a region"],
  [{ ...ON, s3: { ca_file: file("text") } }, "s3.ca_file", "no PEM certificate"],
  [{ ...ON, s3: { endpoint: "http://minio", ca_file: "a" } }, "s3.ca_file", "plain HTTP"],
  [{ ...ON, s3: { credentials_file: file("id:canary") } }, "s3.credentials_file", "Line 1"],
  [{ ...ON, s3: { credentials_file: file("aws_access_key_id=a") } }, "s3.credentials_file", "no aws_secret_access_key"],
  [{ ...ON, s3: { credentials_file: "a", credentials: "aws" } }, "s3.credentials_file", "conflicts"],
  [{ ...ON, s3: { server_side_encryption: "kms" } }, "s3.server_side_encryption", "aws:kms"],
  [{ ...ON, s3: { server_side_encryption: "AES256", kms_key_id: "a" } }, "s3.kms_key_id", "needs"],
  [{ ...ON, s3: { server_side_encryption: "aws:kms", kms_key_id: "a b" } }, "s3.kms_key_id", "ARN"],
])("mistake %# is named, without a secret", (backup, key, words) => {
  const { error } = load(backup);
  expect(error.map(({ source }) => source)).toEqual([`f: backup.${key}`]);
  expect(error[0].message).toContain(words);
  expect(error[0].message).not.toMatch(/canary|AGE-SECRET-KEY-1\w/);
});

test("a client agent rejects the settings, and a validated file may name files of another host", () => {
  const { error } = load({ url: ON.url }, { client: true, "raft.join_addresses": "a:1" });
  expect(error.map(({ message }) => message)).toEqual([expect.stringContaining("applies only to servers")]);
  const none = join(directory, "none");
  expect(load({ url: ON.url, key_file: none, s3: { ca_file: none, credentials_file: none } }, {}, true).ok).toBe(true);
  expect(load({ url: ON.url, key_file: file("text") }, {}, true).ok).toBe(false);
});

test("every key of the library is accepted, and none with a mistyped character", async () => {
  for (const key of [KEY, OTHER, await generateHybridIdentity()]) {
    expect(readBackupKeys({ keys: [key], keyFile: "" }).value).toEqual([key]);
    for (let at = 0; at < key.length; at++) {
      const mistyped = key.slice(0, at) + (key[at] === "Q" ? "P" : "Q") + key.slice(at + 1);
      expect(readBackupKeys({ keys: [mistyped], keyFile: "" }).ok).toBe(false);
    }
  }
});

test.each([
  "\uFEFF[other]\r\naws_access_key_id = x\r\n[default]\r\n; c\r\naws_access_key_id = a \r\naws_secret_access_key=b/+=\r\n",
  "[only]\nregion = r\naws_access_key_id = a\naws_secret_access_key = b/+=",
  "# c\nexport AWS_ACCESS_KEY_ID='a'\nAWS_SECRET_ACCESS_KEY=\"b/+=\"\n",
])("credentials file %# is read", (text) => {
  expect(readS3Credentials(file(text), {}).value).toEqual({ accessKeyId: "a", secretAccessKey: "b/+=" });
});

test("settings that are unsafe are findings", () => {
  const codes = (backup, configFiles = []) =>
    securityFindings(load(backup).value, { isDev: false, configFiles }).map(({ code }) => code);
  expect([codes(ON), codes({ url: "" })]).toEqual([[], []]);
  expect(codes({ url: ON.url, encrypt: false })).toEqual(["unencrypted_backup"]);
  expect(codes({ url: ON.url, key_file: file(KEY, 0o644) })).toEqual(["readable_secret"]);
  expect(codes(ON, [file(`backup:\n  key: ${KEY}`, 0o644)])).toEqual(["readable_secret"]);
  expect(codes(ON, [file("backup:\n  encrypt: true\n", 0o644)])).toEqual([]);
});

test("unused settings are redacted too", () => {
  const { value } = load({ url: "", key: KEY, s3: { endpoint: "https://id:canary@minio" } });
  expect(JSON.stringify(redact(value))).not.toMatch(/canary|AGE-SECRET/);
});

test("a reload may add a key in front, but not drop the one that encrypts", () => {
  const running = load(ON).value;
  for (const next of [{ ...ON, key: OTHER }, {}])
    expect(reloadProblem(running, load(next).value)).toContain("lacks the key");
  const next = load({ url: "s3://other", key: [OTHER, KEY], keep: "1d" }).value;
  expect(reloadProblem(running, next)).toBeUndefined();
  expect(applyReload(running, next)).toEqual({ changed: ["backup.key", "backup.keep"], waiting: ["backup.url"] });
});
