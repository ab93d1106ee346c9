import { mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { afterAll, expect, test } from "bun:test";
import { run } from "../../src/cli/run.ts";
import { stopAgents, temporaryFolder } from "../api/agent.ts";
import { link, startDatacenter } from "../api/linked.ts";
import { captured } from "./in-process.ts";
import { valuesAt, write } from "./mirror.ts";

const [HERE, TOP] = [process.cwd(), temporaryFolder()];
const [east, west] = [await startDatacenter("east"), await startDatacenter("west")];
await link(east, west);
afterAll(async () => {
  process.chdir(HERE);
  await stopAgents();
});

const SOURCE = { port: "new", "secrets/db": "new", "secrets/theirs": "new", "sub/secrets/x": "new" };
const TARGET = { port: "old", "secrets/db": "old", "secrets/own": "old", gone: "old" };
const TOP_ONLY = { port: "new", "secrets/db": "old", "secrets/own": "old", "sub/secrets/x": "new" };
const ANY_DEPTH = { port: "new", "secrets/db": "old", "secrets/own": "old" };
const under = (prefix, values) => Object.fromEntries(Object.entries(values).map(([path, one]) => [prefix + path, one]));

for (const [path, value] of Object.entries(under(`${TOP}/repo [1]/config/`, SOURCE))) {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, value);
}
symlinkSync("repo [1]", join(TOP, "link"));
for (const site of [east, west]) await write(site, under("shop/staging/", SOURCE));

const sync = (directory) => ["sync", directory, "shop/prod", "--prune"];
const OF_KEYS = [
  ["sync", "--from-keys", "shop/staging", "shop/prod", "--prune"],
  ["mirror", "shop/staging", "shop/prod", "--from", "east", "--once"],
];
const ALL = [sync("config"), ...OF_KEYS];

/** Returns the exit code, and the target's keys. */
async function outcome(words, pattern) {
  process.chdir(join(TOP, "repo [1]"));
  await write(west, under("shop/prod/", { "secrets/theirs": null, "sub/secrets/x": null, ...TARGET }));
  const [code] = await captured(async () =>
    run(["kv", ...words, "--exclude", pattern, "--yes", "--http-addr", west.url]),
  );
  return [code, await valuesAt(west, "shop/prod/")];
}

test.each([
  ["secrets", ALL, ANY_DEPTH],
  ["secrets/", ALL, ANY_DEPTH],
  ["**/secrets/*", ALL, ANY_DEPTH],
  ["/secrets", ALL, TOP_ONLY],
  ["./secrets/", ALL, TOP_ONLY],
  ["shop/prod/secrets", ALL, TOP_ONLY],
  ["shop/prod/secrets/", ALL, TOP_ONLY],
  ["shop/prod/secrets/*", ALL, TOP_ONLY],
  ["shop/prod//secrets", ALL, TOP_ONLY],
  ["/shop/prod/secrets", ALL, TOP_ONLY],
  ["./shop/prod/secrets", ALL, TOP_ONLY],
  ["shop/*/secrets/", ALL, TOP_ONLY],
  ["shop/{staging,prod}/secrets", ALL, TOP_ONLY],
  ["shop/**/secrets", ALL, ANY_DEPTH],
  ["shop/staging/secrets/", OF_KEYS, TOP_ONLY],
  ["shop/prod/secrets/db", ALL, { ...SOURCE, "secrets/db": "old" }],
  // These name nothing below the prefix.
  ["prod", ALL, SOURCE],
  ["shop/prod/", ALL, SOURCE],
  ["shop/dev/secrets", ALL, SOURCE],
  ["*/*/port", ALL, SOURCE],
  ["shop/prod/port/", ALL, SOURCE],
])("--exclude %s", async (pattern, commands, expected) => {
  for (const words of commands) expect(await outcome(words, pattern), words.join(" ")).toEqual([0, expected]);
});

test.each([
  "config/secrets",
  "./config/secrets/",
  "config//secrets",
  "../repo [1]/config/secrets",
  "TOP/repo [1]/config/secrets",
  "TOP/link/config/secrets",
])("--exclude %s names the files, however the directory is given", async (pattern) => {
  for (const directory of ["config", "./config/", `${TOP}/link/config`])
    expect(await outcome(sync(directory), pattern.replace("TOP", TOP)), directory).toEqual([0, TOP_ONLY]);
});

test("a full name still matches at any depth, as in earlier releases", async () => {
  await write(west, { "app/x/app/secrets": "1", "app/secrets": "1", "app/port": "1" });
  await captured(async () =>
    run(`kv sync --from-keys app copy --exclude app/secrets --yes --http-addr ${west.url}`.split(" ")),
  );
  expect(await valuesAt(west, "copy/")).toEqual({ port: "1" });
});

test("a pattern with a control character is rejected", async () => {
  for (const words of ALL) expect(await outcome(words, "secrets\r")).toEqual([2, TARGET]);
});
