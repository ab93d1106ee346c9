import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "bun:test";
import { parse } from "yaml";

const workflowAt = (path: string) => parse(readFileSync(join(import.meta.dir, "..", path), "utf8"));
const { on, permissions, jobs } = workflowAt(".github/workflows/release.yml");

test("a draft depends only on the build, the start on each platform, and scripts/test with the usual seeds", () => {
  expect(jobs.publish.needs).toEqual(["test", "build", "start"]);
  expect([jobs.test.needs, jobs.build.needs, jobs.start.needs]).toEqual([undefined, undefined, "build"]);
  const called = workflowAt(jobs.test.uses);
  expect(called.on).toHaveProperty("workflow_call");
  const steps = Object.values(called.jobs)
    .flatMap((job) => job.steps)
    .filter((step) => step.if !== `github.workflow == '${called.name}'`);
  expect(steps.flatMap(({ run }) => run ?? [])).toEqual(["scripts/test"]);
  expect(JSON.stringify(called)).not.toContain("FUZZ_");
});

test("a manual run publishes nothing", () => {
  expect(on).toEqual({ push: { tags: expect.any(Array) }, workflow_dispatch: null });
  expect(jobs.publish.if).toBe("github.event_name == 'push'");
  expect(permissions).toEqual({ contents: "read" });
  expect(Object.keys(jobs).filter((name) => "permissions" in jobs[name])).toEqual(["publish"]);
});

test("a manual run needs no tag: only the check of the version reads its name", () => {
  const steps = [...jobs.build.steps, ...jobs.start.steps];
  expect(steps.filter((step) => /github[._]ref/i.test(JSON.stringify(step)))).toMatchObject([
    { id: "version", run: expect.stringContaining('[ "$GITHUB_REF_TYPE" = tag ] &&') },
  ]);
});

test("no workflow runs more than weekly, or keeps an artifact for more than three days", () => {
  const names = readdirSync(join(import.meta.dir, "..", ".github/workflows"));
  const workflows = names.map((name) => workflowAt(`.github/workflows/${name}`));
  const schedules = workflows.flatMap((workflow) => workflow.on.schedule ?? []);
  const steps = workflows.flatMap((workflow) => Object.values(workflow.jobs)).flatMap((job) => job.steps ?? []);
  const uploads = steps.filter(({ uses }) => uses?.includes("upload-artifact"));
  expect([schedules.length, uploads.length]).not.toContain(0);
  for (const { cron } of schedules) expect(cron).toMatch(/^\d+ \d+ \* \* \d$/);
  for (const upload of uploads) expect(upload.with["retention-days"]).toBeWithin(1, 4);
});
