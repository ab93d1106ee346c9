// Runs the shell steps of the workflow "Registry" as GitHub does, with the stand-ins of testing/registry-stubs.sh.
import { cpSync, existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, onTestFinished, test } from "bun:test";
import { parse } from "yaml";

const TOP = join(import.meta.dir, "..");
const read = (...path: string[]): string => readFileSync(join(...path), "utf8");
const WORKFLOW = parse(read(TOP, ".github/workflows/registry.yml"));
const { image, publish } = WORKFLOW.jobs;
const CHART = "deploy/helm/konsul";
const IMAGE = "ghcr.io/some-owner/konsul";
const CHARTS = "ghcr.io/some-owner/charts/konsul";

/** A repository on GitHub with its registry, which has one file for each tag. */
class Repository {
  readonly #directory = mkdtempSync(join(tmpdir(), "konsul-registry-"));
  readonly #registry = join(this.#directory, "registry");
  #runCount = 0;
  /** Each tag, with `published`, `pre-release` or `draft`. */
  readonly releases: Record<string, string> = {};

  constructor() {
    onTestFinished(() => rmSync(this.#directory, { recursive: true }));
    mkdirSync(this.#registry);
  }

  /** Publishes a release, and returns the jobs that failed. */
  release(tag: string, { kind = "published", ...options } = {}): string[] {
    this.releases[tag] = kind;
    return this.run(tag, options);
  }

  /** Returns the jobs that failed. `failing` has patterns of commands, each after its job's name. */
  run(tag: string, { failing = [] as string[], version = tag.slice(1) } = {}): string[] {
    this.#runCount += 1;
    const artifacts = mkdtempSync(join(this.#directory, "artifacts-"));
    const jobs = image.strategy.matrix.include.map(({ architecture }) => [architecture, image]);
    return [...jobs, ["publish", publish]].flatMap(([name, job]) =>
      this.#passes(job, { name, tag, version, failing, artifacts }) ? [] : [name],
    );
  }

  /** The lines of a tag's file, such as `linux/amd64 1.1.0 run-1`. */
  pull(name: string): string[] | undefined {
    const file = join(this.#registry, name.replaceAll("/", "_"));
    return existsSync(file) ? read(file).trimEnd().split("\n") : undefined;
  }

  get tags(): string[] {
    return readdirSync(this.#registry);
  }

  #passes(job, { name, tag, version, failing, artifacts }): boolean {
    const cwd = mkdtempSync(join(this.#directory, "job-"));
    const context = { "github.token": "secret", "github.repository": "Some-Owner/konsul", "matrix.architecture": name };
    context["inputs.tag || github.event.release.tag_name"] = tag;
    const evaluated = (text: string): string => text.replaceAll(/\$\{\{ (.*?) \}\}/g, (_, key) => context[key]);
    const runner = {
      PATH: process.env["PATH"],
      BASH_ENV: join(import.meta.dir, "testing/registry-stubs.sh"),
      GITHUB_ENV: join(cwd, "variables"),
      GITHUB_REPOSITORY_OWNER: "Some-Owner",
      STUB_JOB: name,
      STUB_RUN: `run-${this.#runCount}`,
      STUB_REGISTRY: this.#registry,
      STUB_FAILING: failing.join("\n"),
      STUB_RELEASES: Object.entries(this.releases).reduce((text, one) => `${one.join(" ")}\n${text}`, ""),
    };
    writeFileSync(runner.GITHUB_ENV, "");
    return job.steps.every((step) => {
      if (step.uses?.startsWith("actions/checkout@")) checkOut(cwd, version);
      if (step.uses?.startsWith("actions/download-artifact@"))
        cpSync(artifacts, join(cwd, step.with.path), { recursive: true });
      if (step.uses?.startsWith("actions/upload-artifact@"))
        cpSync(join(cwd, evaluated(step.with.path)), join(artifacts, evaluated(step.with.path)));
      if (step.run === undefined) return true;
      const declared = Object.entries<string>({ ...WORKFLOW.env, ...job.env, ...step.env });
      const added = read(runner.GITHUB_ENV).matchAll(/^(\w+)=(.*)$/gm);
      const env = {
        ...runner,
        ...Object.fromEntries(declared.map(([key, value]) => [key, evaluated(value)])),
        ...Object.fromEntries(added.map(([, key, value]) => [key, value])),
      };
      return Bun.spawnSync(["bash", "-eo", "pipefail", "-c", step.run], { cwd, env }).success;
    });
  }
}

/** Only the chart is checked out, so a step that needs another file of the tag fails. */
function checkOut(directory: string, version: string): void {
  cpSync(join(TOP, CHART, "values.yaml"), join(directory, CHART, "values.yaml"));
  writeFileSync(join(directory, "version"), version);
}

const x64 = (version: string, run: number) => [`linux/amd64 ${version} run-${run}`];
const both = (version: string, run: number) => [...x64(version, run), `linux/arm64 ${version} run-${run}`];
const ARM64_FAILS = { failing: ["arm64 docker build *"] };

test("a release gets an image for both architectures, and a chart that differs only in naming that image", () => {
  const repository = new Repository();
  expect(repository.release("v1.1.0")).toEqual([]);
  expect(repository.pull(`${IMAGE}:1.1.0`)).toEqual(both("1.1.0", 1));
  expect(repository.pull(`${IMAGE}:latest`)).toEqual(both("1.1.0", 1));
  const values = parse(read(TOP, CHART, "values.yaml"));
  values.image.repository = IMAGE;
  expect(parse(repository.pull(`${CHARTS}:1.1.0`).join("\n"))).toEqual(values);
});

describe.each(["build", "run", "exec * cluster wait", "exec * kv put", "exec * kv get"])(
  "if docker %s fails",
  (words) => {
    test("on arm64, x64 and the chart are published, and the run fails", () => {
      const repository = new Repository();
      expect(repository.release("v1.1.0", { failing: [`arm64 docker ${words} *`] })).toEqual(["arm64"]);
      expect(repository.pull(`${IMAGE}:1.1.0-arm64`)).toBeUndefined();
      expect(repository.pull(`${IMAGE}:1.1.0`)).toEqual(x64("1.1.0", 1));
      expect(repository.pull(`${IMAGE}:latest`)).toEqual(x64("1.1.0", 1));
      expect(repository.pull(`${CHARTS}:1.1.0`)).toBeDefined();
    });

    test("on x64, nothing is pushed", () => {
      const repository = new Repository();
      expect(repository.release("v1.1.0", { failing: [`amd64 docker ${words} *`] })).toEqual(["amd64", "publish"]);
      expect(repository.tags).toEqual([]);
    });
  },
);

test("no tag loses arm64, and a repeated run completes the release", () => {
  const repository = new Repository();
  repository.release("v1.1.0");
  expect(repository.run("v1.1.0", ARM64_FAILS)).toEqual(["arm64"]);
  expect(repository.pull(`${IMAGE}:1.1.0`)).toEqual(both("1.1.0", 1));
  expect(repository.release("v1.2.0", ARM64_FAILS)).toEqual(["arm64"]);
  expect(repository.pull(`${IMAGE}:1.2.0`)).toEqual(x64("1.2.0", 3));
  expect(repository.pull(`${IMAGE}:latest`)).toEqual(both("1.1.0", 1));
  expect(repository.run("v1.2.0")).toEqual([]);
  expect(repository.pull(`${IMAGE}:1.2.0`)).toEqual(both("1.2.0", 4));
  expect(repository.pull(`${IMAGE}:latest`)).toEqual(both("1.2.0", 4));
});

test.each([
  ["the registry", ["arm64 docker build *", "publish docker buildx imagetools inspect *:latest"], ["arm64", "publish"]],
  ["the list of releases", ["publish gh release list *"], ["publish"]],
])("if %s cannot be read, latest stays, and the job fails", (_, failing, failed) => {
  const repository = new Repository();
  repository.release("v1.1.0");
  expect(repository.release("v1.2.0", { failing })).toEqual(failed);
  expect(repository.pull(`${IMAGE}:latest`)).toEqual(both("1.1.0", 1));
});

test("latest follows the highest published release that is no pre-release", () => {
  const repository = new Repository();
  Object.assign(repository.releases, { "v3.0.0": "draft", weekly: "published" });
  for (const [tag, kind, latest] of [
    ["v1.0.0-rc.1", "pre-release", undefined],
    ["v1.9.0", "published", "1.9.0"],
    ["v2.0.0-rc.1", "published", "1.9.0"],
    ["v2.0.0", "pre-release", "1.9.0"],
    ["v1.10.0", "published", "1.10.0"],
    ["v1.9.1", "published", "1.10.0"],
  ]) {
    expect(repository.release(tag, { kind }), tag).toEqual([]);
    expect(repository.pull(`${IMAGE}:${tag.slice(1)}`), tag).toHaveLength(2);
    expect(repository.pull(`${IMAGE}:latest`)?.[0].split(" ")[1], tag).toBe(latest);
  }
});

test.each([
  ["a draft", "v1.1.0", { "v1.1.0": "draft" }],
  ["a tag without a release", "v1.1.0", {}],
  ["a release whose tag is no version", "1.1.0", { "1.1.0": "published" }],
])("nothing is built or pushed for %s", (_, tag, releases) => {
  const repository = new Repository();
  Object.assign(repository.releases, releases);
  expect(repository.run(tag)).toEqual(["amd64", "arm64", "publish"]);
  expect(repository.tags).toEqual([]);
});

test("nothing is pushed for a tag whose sources have another version", () => {
  const repository = new Repository();
  expect(repository.release("v1.2.0", { version: "1.1.0" })).toEqual(["publish"]);
  expect(repository.tags).toEqual([]);
});

test("the workflow starts after a release or by hand", () => {
  expect(WORKFLOW.on).toEqual({ release: { types: ["published"] }, workflow_dispatch: expect.any(Object) });
  expect(WORKFLOW.on.workflow_dispatch.inputs.tag.required).toBe(true);
});

test("the jobs run as this test runs them, on the tag's sources", () => {
  expect(WORKFLOW.defaults.run.shell).toBe("bash");
  expect(image.strategy["fail-fast"]).toBe(false);
  expect(publish).toMatchObject({ needs: "image", if: "${{ !cancelled() }}" });
  expect(JSON.stringify(WORKFLOW), "The run must show each failure").not.toContain("continue-on-error");
  const steps = [...image.steps, ...publish.steps];
  const inputsOf = (action) =>
    steps.filter(({ uses }) => uses?.startsWith(`actions/${action}@`)).map((one) => one.with);
  const checkout = { ref: "refs/tags/${{ env.TAG }}", "persist-credentials": false };
  expect(inputsOf("checkout")).toEqual([checkout, checkout]);
  expect(inputsOf("download-artifact")).toMatchObject([{ "merge-multiple": true }]);
  expect(steps.filter((step) => "if" in step)).toEqual([]);
  expect(
    steps.filter(({ run }) => run?.includes("${{")),
    "Pass a value in env, where it stays text",
  ).toEqual([]);
});

test("the image's build passes the commit on to the executable", () => {
  expect(image.steps.map(({ run }) => run).join("\n")).toContain('--build-arg "COMMIT=$commit"');
  expect(read(TOP, "deploy/Dockerfile")).toMatch(/^ARG COMMIT=unknown\nRUN .*build\.ts dist\/konsul "\$COMMIT"/m);
});

test("the manual names only the image and the chart that are pushed, with one placeholder for the owner", () => {
  const files = new Bun.Glob("{docs,deploy,.github}/**/*.{md,yaml,yml}").scanSync({ cwd: TOP, dot: true });
  const names = ["README.md", "CHANGELOG.md", ...files].flatMap(
    (file) => read(TOP, file).match(/ghcr\.io\/[\w/-]+/g) ?? [],
  );
  expect(new Set(names)).toEqual(new Set([IMAGE, CHARTS].map((name) => name.replace("some-owner", "OWNER"))));
});
