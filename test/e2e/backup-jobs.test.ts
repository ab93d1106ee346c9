import { mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, expect, test } from "bun:test";
import { parseAllDocuments } from "yaml";
import { helm } from "../deploy/helm.ts";
import { cleanUp, konsul, KONSUL, startAgent, temporaryFolder } from "./agent-process.ts";

afterEach(cleanUp);

const DEPLOY = join(import.meta.dir, "..", "..", "deploy");

/** The command of the systemd unit. */
function commandOfUnit() {
  const unit = readFileSync(join(DEPLOY, "systemd", "konsul-backup.service"), "utf8");
  const [, command = ""] = /^ExecStart=\/bin\/sh -ec '(.*)'$/m.exec(unit) ?? [];
  return command.replaceAll("%%", "%").replaceAll("/usr/local/bin/konsul", "konsul");
}

/** The command of the Helm chart's CronJob. */
function commandOfChart() {
  const values = ["image.repository=k", "acl.enabled=false", "insecure=true", "backup.enabled=true", "backup.claim=c"];
  const rendered = Bun.spawnSync([
    helm(),
    "template",
    "k",
    join(DEPLOY, "helm", "konsul"),
    ...values.flatMap((one) => ["--set", one]),
  ]);
  const job = parseAllDocuments(rendered.stdout.toString()).find((one) => one.get("kind") === "CronJob");
  return String(job?.getIn(["spec", "jobTemplate", "spec", "template", "spec", "containers", 0, "args", 0]));
}

for (const [name, commandOf, prefix] of [
  ["systemd unit", commandOfUnit, ""],
  ["Helm chart's CronJob", commandOfChart, "k-"],
] as const) {
  test(`the backup of the ${name} is a whole one, and takes the place of the oldest`, async () => {
    const agent = await startAgent(["--dev"]);
    const [folder, bin] = [temporaryFolder(), temporaryFolder()];
    symlinkSync(KONSUL, join(bin, "konsul"));
    mkdirSync(join(folder, "backup"));
    const old = Array.from({ length: 14 }, (_, day) => `${prefix}202001${10 + day}T031700Z.konsul`);
    for (const file of old) writeFileSync(join(folder, "backup", file), "");
    const ran = Bun.spawnSync(["sh", "-ec", commandOf().replaceAll("/backup/", `${folder}/backup/`)], {
      env: {
        PATH: `${bin}:${process.env["PATH"] ?? ""}`,
        KONSUL_HTTP_ADDR: agent.url,
        STATE_DIRECTORY: join(folder, "backup"),
      },
      stderr: "pipe",
    });
    expect([ran.exitCode, ran.stderr.toString()]).toEqual([0, expect.any(String)]);
    const left = readdirSync(join(folder, "backup")).toSorted();
    expect(left).toEqual([...old.slice(1), expect.any(String)]);
    expect((await konsul(["snapshot", "inspect", join(folder, "backup", left.at(-1) ?? "")])).code).toBe(0);
  }, 300_000);
}
