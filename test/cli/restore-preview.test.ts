import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, expect, test } from "bun:test";
import { LAST_RUN_FLAGS } from "../../src/base/index.ts";
import { run } from "../../src/cli/run.ts";
import { startAgent, stopAgents, temporaryFolder } from "../api/agent.ts";
import { captured } from "./in-process.ts";

afterAll(stopAgents);

async function startCluster(hasAcls: boolean) {
  const agent = await startAgent({ "acl.enabled": hasAcls });
  const root = hasAcls ? (await agent.call("POST /acl/bootstrap")).body.secret : "";
  const as = async (token: string, ...words: string[]) => {
    const [code, out, problems] = await captured(async () =>
      run([...words, "--http-addr", agent.url, "--token", token]),
    );
    expect([words, code, problems]).toEqual([words, 0, problems]);
    return out;
  };
  const save = async () => {
    const file = join(temporaryFolder(), "backup");
    const headers = hasAcls ? { "X-Konsul-Token": root } : {};
    writeFileSync(file, await (await fetch(`${agent.url}/snapshot`, { headers })).bytes());
    return file;
  };
  return { as, save, konsul: async (...words: string[]) => as(root, ...words) };
}

test("a dry run names the tokens, services and jobs that a restore affects, and no others", async () => {
  const { as, konsul, save } = await startCluster(true);
  await konsul("acl", "policy", "set", "p", "--rule", "cluster:prefix::admin", "--rule", "acl:prefix::admin");
  const token = async (name: string) =>
    JSON.parse(await konsul("acl", "token", "create", "--policy", "p", "--description", name, "--json"));
  const register = async (name: string, port: string) =>
    konsul("service", "register", name, "--id", `${name}-1`, "--address", "127.0.0.1", "--port", port);
  const ran = async (job: string, day: number, flags = LAST_RUN_FLAGS) =>
    konsul("kv", "put", `${job}/last-run`, `2026-01-0${day}T00:00:00.000Z`, "--flags", flags);
  const [revoked, kept] = [await token("revoked"), await token("kept")];
  for (const name of ["same", "cart", "gone"]) await register(name, "80");
  for (const job of ["jobs/idle", "jobs/daily"]) await ran(job, 1);
  await ran("jobs/marked-later", 1, "0");
  const file = await save();
  await konsul("acl", "token", "delete", revoked.accessor_id);
  const added = await token("added");
  for (const name of ["cart", "pay"]) await register(name, "81");
  await konsul("service", "deregister", "gone", "--id", "gone-1");
  for (const job of ["jobs/daily", "jobs/new"]) await ran(job, 2);
  await ran("jobs/marked-later", 1);
  await ran("application", 2, "0");

  const words = ["snapshot", "restore", file, "--dry-run"];
  const [text, json] = [await konsul(...words), await konsul(...words, "--json")];
  expect(text.trimEnd().split("\n").slice(1)).toEqual([
    `1 token would be valid again: "${revoked.accessor_id} (revoked)"`,
    `1 token would stop working: "${added.accessor_id} (added)"`,
    '3 services with other instances in the backup: "cart", "gone", "pay"',
    '2 jobs of konsul lock --once-per may run again: "jobs/daily", "jobs/new"',
  ]);
  for (const { secret } of [revoked, kept, added]) expect(text + json).not.toContain(secret);
  expect(JSON.parse(await as(kept.secret, ...words, "--json"))).toMatchObject({
    affected_services: { count: 3, names: [] },
    repeatable_jobs: { count: 2, names: [] },
  });
});

test("a backup is foreign unless it is of this cluster or its parent", async () => {
  const [own, parent, other] = await Promise.all([false, false, false].map(startCluster));
  const files = [await own.save(), await parent.save(), await other.save()];
  const foreign = async () => {
    const found = [];
    for (const file of files)
      found.push((await own.konsul("snapshot", "restore", file, "--dry-run")).includes("of another cluster"));
    return found;
  };
  expect(await foreign()).toEqual([false, true, true]);
  await own.konsul("snapshot", "restore", files[1], "--yes");
  expect(await foreign()).toEqual([false, false, true]);
});
