import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "bun:test";
import { printKeyDiff } from "../../src/cli/kv/key-diff.ts";
import { run } from "../../src/cli/run.ts";
import { startAgent, stopAgents, temporaryFolder } from "../api/agent.ts";
import { createCompany } from "../company/company.ts";
import { forSeeds, SEED } from "../fuzz.ts";
import { captured } from "./in-process.ts";

const KEYS = createCompany({ scale: 0.02, seed: SEED }).teams[0].keys;
const YAML = String(KEYS.find(({ kind }) => kind === "yaml").value);
const URL = String(KEYS.find(({ kind }) => kind === "url").value);

let agent;
beforeAll(async () => void (agent = await startAgent()));
afterAll(stopAgents);

async function konsul(line: string, at = agent) {
  const [code, out, problems] = await captured(async () => run([...line.split(" "), "--http-addr", at.url]));
  return { code, out, problems };
}

const put = async (key, value, query = "") =>
  (await agent.call(`PUT /kv?key=${encodeURIComponent(key)}${query}`, value)).body.modify_index;

/** Applies the printed diff of one key, and checks its context, line numbers and counts. Undefined: no key. */
function patched(old: string | undefined, printed: string) {
  const lines = printed.split("\n").slice(0, -1);
  if (!lines[0].startsWith("--- ")) {
    const [was, now] = ["-", "+"].map((sign) => lines.find((line) => line.startsWith(sign))?.replace(/^. \S+ /, ""));
    expect(was && JSON.parse(was)).toBe(old);
    return now && JSON.parse(now);
  }
  const [source, result] = [(old ?? "").split(/(?<=\n)/).filter(Boolean), []];
  let [at, ends] = [0, [0, 0]];
  for (const [position, line] of lines.entries()) {
    const header = /^@@ -(\d+),(\d+) \+(\d+),(\d+) @@$/.exec(line)?.slice(1).map(Number);
    if (header !== undefined) {
      expect([at, result.length]).toEqual(ends);
      while (at < header[0] - Math.sign(header[1])) result.push(source[at++]);
      expect(result.length).toBe(header[2] - Math.sign(header[3]));
      ends = [at + header[1], result.length + header[3]];
    } else if (position > 1 && !line.startsWith("\\")) {
      const text = line.slice(1).replaceAll(/\\u([\da-f]{4})/g, (_, code) => String.fromCharCode(parseInt(code, 16)));
      const whole = text + (lines[position + 1]?.startsWith("\\") ? "" : "\n");
      if (line[0] !== "+") expect(source[at++]).toBe(whole);
      if (line[0] !== "-") result.push(whole);
    }
  }
  expect([at, result.length]).toEqual(ends);
  return lines[1] === "+++ /dev/null" ? undefined : [...result, ...source.slice(at)].join("");
}

test("applying a printed diff to the old value gives the new one", async () => {
  const odd = [
    "",
    " ",
    "\t",
    "a",
    "a ",
    "a\r",
    "\u001B[2J",
    "\u009B",
    "\\u001b",
    "\uFEFF",
    "😀",
    "\u{E0041}",
    "-- k",
    "@@",
    "\\",
  ];
  await forSeeds(400, async (random) => {
    const lines = random.chance(0.2)
      ? YAML.split("\n").map((line) => line.slice(0, 160))
      : Array.from({ length: random.between(0, 20) }, () => random.pick(odd));
    const rate = random.pick([0.02, 0.2, 0.9]);
    const edited = lines.flatMap((line) =>
      random.chance(rate) ? random.pick([[], [random.pick(odd)], [line, random.pick(odd)]]) : [line],
    );
    const [older, newer] = [lines, edited].map((one) =>
      random.chance(0.1) ? undefined : one.join("\n") + random.pick(["", "\n"]),
    );
    if (older === newer) return;
    const [before, after] = [older, newer].map((value) => (value === undefined ? null : { value }));
    const [, out] = await captured(async () => (printKeyDiff("k", before, after), 0));
    expect(out).not.toMatch(/(?![\t\n])[\p{Cc}\p{Cf}]/u);
    expect(patched(older, out)).toBe(newer);
  });
});

test("every plan and diff shows all changed lines of a file", async () => {
  const edited = `# the shop\n${YAML.split("\n").with(25, "level: debug").join("\n")}db: staging`;
  const [directory, from] = [temporaryFolder(), await put("all/app.txt", YAML)];
  writeFileSync(join(directory, "app.txt"), edited);
  for (const flag of ["", " --dry-run", " --check"]) {
    const { out } = await konsul(`kv sync ${directory} all${flag}`);
    expect(patched(YAML, out.replace(/^ {2}last change.*\n/m, ""))).toBe(edited);
  }
  const backup = join(temporaryFolder(), "backup");
  await konsul(`snapshot save ${backup}`);
  await konsul(`kv sync ${directory} all --yes`);
  expect(patched(YAML, (await konsul(`kv diff all/ --from ${from}`)).out)).toBe(edited);
  for (const line of [
    "kv revert all/app.txt",
    `kv revert --prefix all/ --to ${from}`,
    `snapshot restore ${backup} --prefix all/`,
  ]) {
    expect(patched(edited, (await konsul(`${line} --dry-run`)).out)).toBe(YAML);
    expect(JSON.parse((await konsul(`${line} --dry-run --json`)).out).changed).toBe(1);
  }
  for (const scope of ["all/app.txt", "--prefix all/"])
    expect((await konsul(`kv history ${scope} --limit 1`)).out).toMatch(
      /"# the shop\\n" \(line 1, \d more changed lines\)\n$/,
    );
});

test("no two versions of a key look the same, in a diff or in the history", async () => {
  const bytes = (last) => Buffer.concat([Buffer.alloc(200, 255), Buffer.from([last])]);
  const pairs = [
    [`${URL}&sslmode=require`, `${URL}&sslmode=disable`],
    [YAML, YAML.trimEnd()],
    [YAML, YAML.replaceAll("\n", "\r\n")],
    [YAML, `\uFEFF${YAML}`],
    [`${YAML}a: 1`, `${YAML}a: 1 `],
    [`${YAML}a\nb`, `${YAML}b\na`],
    [YAML, YAML, "&flags=7"],
    ["1", "1", "&flags=7"],
    ["1", "1", "&ttl=1h"],
    ["1", " 1"],
    ["", "\n"],
    [bytes(1), bytes(2)],
    [YAML, bytes(2)],
  ];
  for (const [at, [older, newer, query]] of pairs.entries()) {
    const key = `pair/${at}/\u001B[2J`;
    const from = await put(key, older);
    await put(key, newer, query);
    const [diff, versions, changes] = [
      (await konsul(`kv diff pair/${at}/ --from ${from}`)).out,
      (await konsul(`kv history ${key}`)).out,
      (await konsul(`kv history --prefix pair/${at}/ --limit 1`)).out,
    ];
    const shown = (sign) => diff.match(new RegExp(`(?<=^[${sign}]+)[^${sign}].*(\\n\\\\)?`, "gm"));
    const cells = versions
      .split("\n")
      .slice(1, 3)
      .map((row) => row.replace(/^.*? set +- +/, ""));
    const change = changes
      .replace(/^[^]*\[2J +/, "")
      .replace(/ \(line.*|\n/g, "")
      .split(" -> ");
    for (const [one, other] of [[shown("-"), shown("+")], cells, change])
      expect(one, diff + versions + changes).not.toEqual(other ?? one);
    expect(diff + versions + changes).not.toContain("\u001B");
  }
});

test("a row of the history shows the changed part of a long line, and counts further changes", async () => {
  await put("row/url", `${URL}&sslmode=require&${"x".repeat(100)}=1`);
  await put("row/url", `${URL}&sslmode=disable&${"x".repeat(100)}=2`);
  expect((await konsul("kv history row/url")).out).toMatch(
    /sslmode=disable.*…" \(1 more change in this line\)\n.*sslmode=require/,
  );
  expect((await konsul("kv history --prefix row/")).out).toMatch(
    /sslmode=require.* -> .*sslmode=disable.*\n.*\(none\) -> .*\(\d+ more characters\)/,
  );
});

test("the plan of a revert leaves out skipped keys, and those of import and move name their keys", async () => {
  const from = await put("skip/a", "1");
  const until = await put("skip/new", "1");
  await put("skip/a", "2");
  expect((await konsul(`kv revert --prefix skip/ --to ${from} --keep-since ${until} --dry-run`)).out).toBe(
    '- skip/new "1"\n',
  );
  expect((await konsul(`kv revert skip/new --to ${from} --dry-run`)).out).toBe('- skip/new "1"\n');
  expect((await konsul("kv move skip/a skip/b --dry-run")).problems).toStartWith(
    "Would create skip/b\nWould delete skip/a\n",
  );
  const file = join(temporaryFolder(), "keys");
  writeFileSync(file, '{"key":"skip/a","value":"3"}\n{"key":"skip/new","value":"1"}');
  expect((await konsul(`kv import ${file} --dry-run`)).problems).toStartWith("Would change skip/a\nWould import");
  expect((await konsul("kv copy skip/a skip/b")).problems).toStartWith("Copied");
});

test("a token for one key gets the plan of its revert, and its history", async () => {
  const management = crypto.randomUUID();
  const secured = await startAgent({ "acl.enabled": true, "acl.initial_management_token": management });
  const root = ` --token ${management}`;
  await konsul(`acl policy set one --rule kv:exact:app/url:read,write${root}`, secured);
  const token = ` --token ${(await konsul(`acl token create --policy one${root}`, secured)).out.trim()}`;
  for (const mode of ["require", "disable"]) await konsul(`kv put app/url ${URL}&sslmode=${mode}${token}`, secured);
  expect((await konsul(`kv revert app/url --dry-run${token}`, secured)).out).toMatch(
    /\n-.*=disable\n.*\n\+.*=require\n/,
  );
  expect(await konsul(`kv history app/url --limit 1${token}`, secured)).toMatchObject({
    code: 0,
    out: expect.stringContaining("disable"),
  });
});

test("every comparison shows the flags and the TTL that a revert brings back", async () => {
  const expiring = await put("attributes/a", "same", "&ttl=1h&flags=7");
  await put("attributes/a", "same");
  expect((await agent.call(`GET /kv/attributes/a?at=${expiring}`)).body).toMatchObject({ ttl: "1h", flags: 7 });
  const [change] = (await agent.call("GET /changes?prefix=attributes/")).body.changes;
  expect(change).toMatchObject({ lines: 0, attributes: ["flags", "ttl_removed"] });
  for (const line of [
    "kv revert attributes/a --dry-run",
    `kv revert --prefix attributes/ --to ${expiring} --dry-run`,
    `kv diff attributes/ --from ${expiring}`,
    "kv history attributes/a",
    "kv history --prefix attributes/",
  ])
    expect([line, (await konsul(line)).out]).toEqual([line, expect.stringContaining("(flags 7, TTL 1h)")]);
});
