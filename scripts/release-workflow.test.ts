import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "bun:test";
import { parse } from "yaml";
import { version } from "../package.json";

const yamlAt = (path: string) => parse(readFileSync(join(import.meta.dir, "..", path), "utf8"));
const { on, permissions, jobs } = yamlAt(".github/workflows/release.yml");
const STARTS = ["linux", "macos", "windows"];
const CONDITIONS = jobs.publish.if.replaceAll(/^\$\{\{ | \}\}$/g, "").split(" && ");

test("the chart has the version of the package, and takes the image with that tag", () => {
  expect(yamlAt("deploy/helm/konsul/Chart.yaml")).toMatchObject({ version, appVersion: version });
});

test("a draft depends only on the build, the start on Linux, and scripts/test with the usual seeds", () => {
  expect(jobs.publish.needs).toEqual(["test", ...STARTS]);
  // Without a function such as cancelled(), any failed job in `needs` would skip the draft.
  expect(CONDITIONS).toEqual([
    "!cancelled()",
    "github.event_name == 'push'",
    "needs.test.result == 'success'",
    "needs.linux.result == 'success'",
  ]);
  expect([jobs.test.needs, jobs.build.needs]).toEqual([undefined, undefined]);
  for (const name of STARTS) expect(jobs[name].needs).toBe("build");
  expect(JSON.stringify(jobs), "The run must show each failure").not.toContain("continue-on-error");
  const called = yamlAt(jobs.test.uses);
  expect(called.on).toHaveProperty("workflow_call");
  const steps = Object.values(called.jobs)
    .flatMap((job) => job.steps)
    .filter((step) => step.if !== `github.workflow == '${called.name}'`);
  expect(steps.flatMap(({ run }) => run ?? [])).toEqual(["scripts/test"]);
  expect(JSON.stringify(called)).not.toContain("FUZZ_");
});

test.each([
  ["success", "success", /^$/],
  ["failure", "success", /darwin/],
  ["success", "failure", /windows/],
  ["cancelled", "failure", /darwin|windows/],
])("with %s on macOS and %s on Windows, the draft lacks the files and checksums of %p", (macos, windows, leftOut) => {
  const directory = mkdtempSync(join(tmpdir(), "konsul-draft-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const step = jobs.publish.steps.find(({ env }) => env?.MACOS !== undefined);
  const cwd = join(directory, step["working-directory"]);
  const files = ["linux-x64", "darwin-arm64", "windows-x64"]
    .flatMap((target) => [
      target.startsWith("windows") ? `${target}.exe` : target,
      `${target}.tar.gz`,
      `${target}-npm.tgz`,
    ])
    .map((name) => `konsul-${version}-${name}`);
  const sumsOf = (names) => names.map((name) => `0123  ${name}\n`).join("");
  mkdirSync(cwd);
  for (const name of files) writeFileSync(join(cwd, name), "");
  writeFileSync(join(cwd, "SHA256SUMS"), sumsOf(files));
  writeFileSync(join(directory, "notes.md"), "");
  expect(step.env).toEqual({ MACOS: "${{ needs.macos.result }}", WINDOWS: "${{ needs.windows.result }}" });
  const env = { PATH: process.env["PATH"], MACOS: macos, WINDOWS: windows };
  expect(Bun.spawnSync(["bash", "-ec", step.run], { cwd, env }).exitCode).toBe(0);
  const kept = files.filter((name) => !leftOut.test(name));
  expect(readdirSync(cwd).toSorted()).toEqual([...kept, "SHA256SUMS"].toSorted());
  expect(readFileSync(join(cwd, "SHA256SUMS"), "utf8")).toBe(sumsOf(kept));
  const notes = readFileSync(join(directory, "notes.md"), "utf8");
  expect([notes.includes("macOS"), notes.includes("Windows")]).toEqual([macos !== "success", windows !== "success"]);
});

test("a manual run publishes nothing", () => {
  expect(on).toEqual({ push: { tags: expect.any(Array) }, workflow_dispatch: null });
  expect(CONDITIONS).toContain("github.event_name == 'push'");
  expect(permissions).toEqual({ contents: "read" });
  expect(Object.keys(jobs).filter((name) => "permissions" in jobs[name])).toEqual(["publish"]);
});

test("a manual run needs no tag: only the check of the version reads its name", () => {
  const steps = ["build", ...STARTS].flatMap((name) => jobs[name].steps);
  expect(steps.filter((step) => /github[._]ref/i.test(JSON.stringify(step)))).toMatchObject([
    { id: "version", run: expect.stringContaining('[ "$GITHUB_REF_TYPE" = tag ] &&') },
  ]);
});

test("no workflow runs more than weekly, or keeps an artifact for more than three days", () => {
  const names = readdirSync(join(import.meta.dir, "..", ".github/workflows"));
  const workflows = names.map((name) => yamlAt(`.github/workflows/${name}`));
  const schedules = workflows.flatMap((workflow) => workflow.on.schedule ?? []);
  const steps = workflows.flatMap((workflow) => Object.values(workflow.jobs)).flatMap((job) => job.steps ?? []);
  const uploads = steps.filter(({ uses }) => uses?.includes("upload-artifact"));
  expect([schedules.length, uploads.length]).not.toContain(0);
  for (const { cron } of schedules) expect(cron).toMatch(/^\d+ \d+ \* \* \d$/);
  for (const upload of uploads) expect(upload.with["retention-days"]).toBeWithin(1, 4);
});

test("in every workflow, a job that may write runs no dependency", () => {
  const workflows = readdirSync(join(import.meta.dir, "..", ".github/workflows")).map((name) =>
    yamlAt(`.github/workflows/${name}`),
  );
  for (const workflow of workflows) expect(workflow.permissions).toEqual({ contents: "read" });
  const writing = workflows.flatMap((workflow) => Object.values(workflow.jobs)).filter((job) => "permissions" in job);
  expect(writing).toHaveLength(2);
  for (const { uses, run } of writing.flatMap((job) => job.steps)) {
    if (uses === undefined) expect(run).not.toMatch(/scripts\/|\b(?:bunx?|npm|npx|docker (?:build|run|exec))\b/);
    else expect(uses).toMatch(/^actions\/(?:checkout|download-artifact)@/);
  }
});
