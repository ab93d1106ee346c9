// Every reader of files meets every common mistake of its formats. Each text is right in its first line only.
import { afterAll, beforeAll, expect, test } from "bun:test";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { startAgent, stopAgents } from "../api/agent.ts";
import { konsul } from "./command.ts";

const LATIN_1 = [Buffer.from('{\n"\xe4": 1}', "latin1"), /not UTF-8/] as const;
const MISTAKES = {
  json: [
    ['{"a": 1,\n“b”: 2}', /line 2: .*(typographic|plain double) quote/],
    ['{"a": 1,\n// note\n"b": 2}', /line 2: .*comment/],
    ['{"a": 1,\n"b": 2\n"c": 3}', /line [23]: a comma is missing/],
    ['{"a": 1,\n"a": 2}', /line 2: .* appears twice/],
    ['{"a": 1,\n"b": [2', /line 2: .*closing bracket/],
    ['{"a": 1,\n"b": "C:\\konsul"}', /line 2: a backslash/],
    ['{"a": 1,\n\u00A0"b": 2}', /line 2: .*(invisible character|plain spaces)/],
    ['\uFEFF{"a": 1,\r\n"b": "x}', /line 2: .*closing quote/],
    [Buffer.from('\uFEFF{"a": 1}', "utf16le"), /(?:save it as|convert it to) UTF-8/],
    LATIN_1,
  ],
  // YAML allows these.
  strictJson: [
    ['{"a": 1,\n"b": 2,\n}', /line 3: .*remove the last comma/],
    ["{\"a\": 1,\n'b': 2}", /line 2: .*double quotes/],
    ['{"a": 1,\nb: 2}', /line 2: .*double quotes/],
  ],
  yaml: [
    ["a:\n\tb: 2\n", /line 2: a tab/],
    ["a:\n\u00A0\u00A0b: 2\n", /line 2: .*invisible character/],
    ["a: 1\n\u200Bb: 2\n", /line 2: .*invisible character/],
    ["a: 1\nb: “x”\n", /line 2: .*typographic quote/],
    ["a: 1\nb:2\nc: 3\n", /line 2: .*colon and plain space after a name/],
    ["name: web\ndata_dir: /var/lib/konsul // the data\n", /line 2: .*comment.*straight quotes/],
    ['# note\n// server one\n{"port": 8888}\n', /line 2: .*comment/],
    ["a: 1\nport:\u00A08888\nc: 3\n", /line 2: .*invisible character/],
    ["a: 1\nb:2\n", /line 2: .*colon and space after a name/],
    ["a: 1\nb = 2\n", /line 2: .*colon and space after a name|consul acl policy create/],
    ["# note\nport:9000\n", /line 2: .*a space after the colon/],
    ["a: 1\n---\nb: 2\n", /line 2: --- begins a second document/],
    ["a: 1\na: 2\n", /line 2: this name appears twice/],
    ['a: 1\nb: "x\nc: 3\n', /line 2: .*closing quote/],
    ["a: 1\nb: [2, 3\n", /line 2: .*closing bracket/],
    ["a: 1\nb: *.example\n", /line 2: .*must be in quotes/],
    ["a: 1\n<<<<<<< HEAD\nb: 2\n", /line 2: .*colon and plain space after a name/],
  ],
  hcl: [
    ["a = 1\nb = “x”\n", /line 2 .*plain double quotes/],
    ["a = 1\nb = 'x'\n", /line 2 .*double quotes/],
    ["a = 1\nb = x\nc = 3\n", /line 2 .*double quotes/],
    ["a = 1\nb 2\n", /line 2: "b" must be followed by =/],
    ["a {\nb = 2", /line 2: .*truncated/],
    ['a = 1\nb = "x\n', /line 2: a string has no closing quote/],
    LATIN_1,
  ],
  hclAsConfiguration: [["# note\nserver = true\nports { http = 1 }\n", /line 2: .*consul agent/]],
  hclAsPolicy: [['key "a" {\n  policy = "read"\n}\n', /consul acl policy create/]],
} as const;

const READERS: readonly (readonly [command: string, ...formats: (keyof typeof MISTAKES)[]])[] = [
  ["konsul config validate FILE", "json", "yaml", "hclAsConfiguration"],
  ["konsul config validate NAMING_SERVICE_FILE", "json", "yaml", "hcl"],
  ["konsul acl policy set p --file FILE", "json", "strictJson", "yaml", "hclAsPolicy"],
  ["konsul kv txn FILE", "json", "strictJson"],
  ["konsul kv import FILE", "json", "strictJson"],
  ["consul kv import @FILE", "json", "strictJson"],
  ["consul validate FILE", "hcl"],
  ["consul services register FILE", "hcl"],
];

const directory = mkdtempSync(join(tmpdir(), "konsul-mistakes-"));
let url = "";
beforeAll(async () => void ({ url } = await startAgent({})));
afterAll(async () => {
  await stopAgents();
  rmSync(directory, { recursive: true });
});

for (const [command, ...formats] of READERS)
  test(`${command} names the line and the cause`, async () => {
    const wrong: unknown[] = [];
    for (const format of formats)
      for (const [text, cause] of MISTAKES[format]) {
        const file = `f.${format.replace("strictJson", "json").replace(/As.*/, "")}`;
        writeFileSync(join(directory, file), text);
        writeFileSync(join(directory, "k.yaml"), `client: true\nmachine.services: [${file}]\n`);
        const [argv0, ...words] = command.replace("NAMING_SERVICE_FILE", "k.yaml").replace("FILE", file).split(" ");
        const environment = { CONSUL_HTTP_ADDR: url };
        const { code, out, problems } = await konsul(words, { argv0, url, environment, cwd: directory });
        const said = out + problems;
        if (code === 0 || !cause.test(said) || !said.includes(file)) wrong.push([String(text), code, said]);
      }
    expect(wrong).toEqual([]);
  });

test("config validate warns of an empty service file", async () => {
  writeFileSync(join(directory, "empty.yaml"), "");
  writeFileSync(
    join(directory, "k.yaml"),
    "client: true\nraft.join_addresses: [a:1]\nmachine.services: [empty.yaml]\n",
  );
  const { code, out, problems } = await konsul(["config", "validate", "k.yaml"], { cwd: directory });
  expect([code, out + problems]).toEqual([0, expect.stringMatching(/empty file \S*empty\.yaml, which keeps/)]);
});

test.each(["--from", "--from-etcd"])("migrate %s says what to do with a snapshot file", async (flag) => {
  writeFileSync(join(directory, "old.db"), "");
  const { code, problems } = await konsul(["migrate", flag, "./old.db"], { url, cwd: directory });
  expect([code, problems]).toEqual([2, expect.stringContaining("./old.db is a file. Restore a snapshot into")]);
});
