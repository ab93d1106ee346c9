import { mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { beforeAll, expect, test } from "bun:test";
import { parseAllDocuments } from "yaml";
import { SETTINGS, variableOf } from "../../src/config/index.ts";
import { helm } from "./helm.ts";

const CHART = join(import.meta.dir, "..", "..", "deploy", "helm", "konsul");
const own = (...values: string[]) => values.map((value) => `backup.continuous.${value}`);
const WITH_KEY = own("url=s3://bucket/prod", "keySecret.name=keys");

beforeAll(() => void helm(), 300_000);

function template(values: readonly string[]) {
  const flags = ["image.repository=konsul", ...values].flatMap((value) => ["--set", value]);
  return Bun.spawnSync([helm(), "template", "k", CHART, ...flags]);
}

/** The servers' backup settings. In place of a file, the Secret and key that are mounted there. */
function render(values: readonly string[]) {
  const { stdout, stderr } = template(values);
  expect(stderr.toString()).toBe("");
  const manifests = parseAllDocuments(stdout.toString()).flatMap((document) => document.toJS() ?? []);
  const pod = manifests.find(({ kind }) => kind === "StatefulSet").spec.template.spec;
  const files = new Map(
    pod.containers[0].volumeMounts.flatMap(({ name, mountPath }) =>
      (pod.volumes.find((volume) => volume.name === name)?.projected?.sources ?? []).flatMap(({ secret }) =>
        secret.items.map(({ key, path }) => [join(mountPath, path), `${secret.name}[${key}]`]),
      ),
    ),
  );
  const settings = pod.containers[0].env
    .filter(({ name }) => name.includes("BACKUP"))
    .map(({ name, value }) => [SETTINGS.find((one) => variableOf(one) === name)?.key, files.get(value) ?? value]);
  const others = JSON.stringify(manifests.filter(({ kind }) => kind === "DaemonSet" || kind === "CronJob"));
  return { settings: Object.fromEntries(settings), account: pod.serviceAccountName, others };
}

test("each value becomes a setting of the servers, and each Secret a file that only they have", () => {
  const s3 = ["endpoint=https://s3.example", "region=eu", "credentialsSecret.name=s3", "caSecret.name=ca"];
  s3.push("serverSideEncryption=aws:kms", "kmsKeyId=alias/konsul");
  const agents = ["agents.enabled=true", "agents.joinTokenSecret.name=agents"];
  const { settings, others } = render([...WITH_KEY, ...own("keep=30d", ...s3.map((one) => `s3.${one}`)), ...agents]);
  expect(settings).toEqual({
    "backup.url": "s3://bucket/prod",
    "backup.key_file": "keys[backup.key]",
    "backup.keep": "30d",
    "backup.restore_on_bootstrap": "true",
    "backup.s3.endpoint": "https://s3.example",
    "backup.s3.region": "eu",
    "backup.s3.credentials_file": "s3[credentials]",
    "backup.s3.ca_file": "ca[ca.crt]",
    "backup.s3.server_side_encryption": "aws:kms",
    "backup.s3.kms_key_id": "alias/konsul",
  });
  expect([others.includes("DaemonSet"), /backup/i.test(others)]).toEqual([true, false]);
});

test("with the files of konsul init, only the values that are given override them", () => {
  expect(render(["init.secret=files"]).settings).toEqual({});
  expect(render(["init.secret=files", ...own("s3.serviceAccountName=role", "restoreOnBootstrap=false")])).toMatchObject(
    {
      settings: { "backup.s3.credentials": "aws", "backup.restore_on_bootstrap": "false" },
      account: "role",
    },
  );
});

test("an upgrade that reuses the values of an earlier release needs none of the defaults", () => {
  expect(render(["backup.continuous=null"]).settings).toEqual({});
  expect(render([...WITH_KEY, ...own("s3=null", "keySecret.key=null", "restoreOnBootstrap=null")]).settings).toEqual({
    "backup.url": "s3://bucket/prod",
    "backup.key_file": "keys[backup.key]",
    "backup.restore_on_bootstrap": "true",
  });
});

test.each([
  [own("url=s3://bucket/prod"), "keySecret.name: required"],
  [own("keySecret.name=keys"), "url: required"],
  [own("url=https://s3.example/bucket", "keySecret.name=keys"), "url"],
  [[...WITH_KEY, ...own("s3.serviceAccountName=a", "s3.credentialsSecret.name=b")], "conflicts with credentialsSecret"],
  [[...WITH_KEY, "extraEnvironment.KONSUL_BACKUP_URL=s3://other"], "conflicts with backup.continuous"],
  [[...WITH_KEY, ...own("s3.kmsKeyId=alias/konsul")], "kmsKeyId: needs serverSideEncryption"],
  [own("s3.serverSideEncryption=aes256"), "url: required"],
  [["backup.url=s3://bucket/prod"], "url"],
])("the chart rejects %j, and says why", (values, why) => {
  const { exitCode, stderr } = template(values);
  expect([exitCode, stderr.toString()]).toEqual([1, expect.stringContaining(why)]);
});

function cronJob() {
  const { stdout } = template(["backup.enabled=true,backup.claim=c,backup.tokenSecret.name=t,backup.keep=2"]);
  const manifests = parseAllDocuments(stdout.toString()).flatMap((document) => document.toJS() ?? []);
  return manifests.find(({ kind }) => kind === "CronJob").spec;
}

test("a run of the CronJob replaces one that never ends", () => {
  expect(cronJob().concurrencyPolicy).toBe("Replace");
});

test("the CronJob deletes only its own oldest files", () => {
  const claim = mkdtempSync(join(tmpdir(), "konsul-claim-"));
  const others = ["k-staging-20200101T000000Z", "k-staging-20200102T000000Z", "k-2-20200101T000000Z", "k-1", "k-old"];
  for (const name of [...others, "k-20200101T000000Z", "k-20200102T000000Z"])
    writeFileSync(join(claim, `${name}.konsul`), "");
  const script = cronJob().jobTemplate.spec.template.spec.containers[0].args[0].replaceAll("/backup/", `${claim}/`);
  const programs = 'konsul() { : > "$3"; }; date() { command date -d 2020-01-03Z "$@"; }';
  const { exitCode } = Bun.spawnSync(["sh", "-c", `${programs}\n${script}`]);
  const left = readdirSync(claim).map((file) => file.replace(".konsul", ""));
  rmSync(claim, { recursive: true });
  expect([exitCode, new Set(left)]).toEqual([0, new Set([...others, "k-20200102T000000Z", "k-20200103T000000Z"])]);
});
