import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, expect, test } from "bun:test";
import { parseAllDocuments } from "yaml";
import { helm } from "../deploy/helm.ts";
import { cleanUp, KONSUL, temporaryFolder } from "./agent-process.ts";
import { AutopilotNodes, THRESHOLDS } from "./autopilot-nodes.ts";

afterEach(cleanUp);

const CHART = join(import.meta.dir, "..", "..", "deploy", "helm", "konsul");

/** The script of the chart's job, which runs before pods are removed. */
function scaleDownJob(replicas: number) {
  const values = [
    "image.repository=konsul",
    "scaleDown.enabled=true",
    "acl.enabled=false",
    "insecure=true",
    `replicas=${replicas}`,
  ];
  const rendered = Bun.spawnSync([helm(), "template", "k", CHART, ...values.flatMap((value) => ["--set", value])]);
  const [job] = parseAllDocuments(rendered.stdout.toString()).filter((document) => document.get("kind") === "Job");
  const [{ args, env }] = job.toJS().spec.template.spec.containers;
  const given = env.filter((one) => "value" in one).map(({ name, value }) => [name, value]);
  return { script: args[0], variables: Object.fromEntries(given) };
}

/** A directory with a `konsul` that stands in for the cluster's DNS: it replaces each pod's URL by its agent's. */
function cliWithPodNames(urls: readonly (readonly [string, string])[]) {
  const bin = temporaryFolder();
  const cases = urls.map(([id, url]) => `http://${id}.*.svc:8888) word=${url} ;;`).join(" ");
  const script = `#!/bin/sh\nfor word; do shift; case $word in ${cases} esac; set -- "$@" "$word"; done\nexec ${KONSUL} "$@"\n`;
  writeFileSync(join(bin, "konsul"), script, { mode: 0o755 });
  return bin;
}

test("the chart's job lets the highest nodes leave, also one that is dead", async () => {
  const ids = ["k-0", "k-1", "k-2", "k-3", "k-4"];
  const nodes = new AutopilotNodes(
    ids.map((id) => ({ id })),
    THRESHOLDS,
  );
  await nodes.startAll();
  await nodes.until(({ voters, healthy }) => voters.length === 5 && healthy.length === 5);
  const leaver = nodes.agents.get("k-3");
  const bin = cliWithPodNames(ids.map((id) => [id, nodes.urlOf(id)]));
  await nodes.kill("k-4");
  const { script, variables } = scaleDownJob(3);
  const run = async (): Promise<readonly [number, string]> => {
    const env = { ...variables, PATH: `${bin}:${process.env["PATH"] ?? ""}`, KONSUL_HTTP_ADDR: nodes.urlOf("k-0") };
    const child = Bun.spawn(["sh", "-c", script], { env, stdout: "ignore", stderr: "pipe" });
    const problems = await new Response(child.stderr).text();
    return [await child.exited, problems];
  };
  const [code, said] = await run();
  expect([code, said]).toEqual([0, expect.stringMatching(/k-4 is leaving\n[^]*k-3 is leaving\n/)]);
  expect(await leaver?.child.exited).toBe(0);
  nodes.agents.delete("k-3");
  const rest = await nodes.until(({ members }) => members.length === 3);
  expect(rest.voters).toEqual(["k-0", "k-1", "k-2"]);
  await nodes.untilWritable();
  // A second run has nothing to do.
  expect(await run()).toEqual([0, ""]);
}, 600_000);
