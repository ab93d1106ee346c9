import { afterEach, expect, spyOn, test } from "bun:test";
import { commandLine, reportRemoved } from "../acl-removed.ts";
import { ParsedArgs } from "../command.ts";
import { EXAMPLES } from "../examples.ts";
import { keepWhole, layOutFor } from "./layout.ts";
import { say } from "./messages.ts";
import { withServerNames } from "./server-names.ts";
import { table } from "./table.ts";
import { wrap } from "./wrap.ts";

afterEach(() => layOutFor(new ParsedArgs([], new Map())));

const WIDTHS = Array.from({ length: 140 }, (_, at) => at + 20);
const HEAD = ["NAME", "ZONE", "ADDRESS", "WHY", "KEY"];
const ROWS = [
  ["日本語のサーバー", "eu-west-1a", "10.0.1.10:7000", "it has not responded for a long time, so check it", "a b/c d"],
  ["b", "-", "[fd00::1234:5678]:7000", "run konsul cluster leave b", "shop/prod/a key with spaces"],
];

function shownAt(columns, head = HEAD, rows = ROWS) {
  return Bun.stripANSI(table(head, rows, { optional: ["ZONE", "ADDRESS"], channel: { columns } }));
}

test("a table fits every width, and has each cell whole or names its column as omitted", () => {
  for (const width of WIDTHS.filter((one) => one >= 27)) {
    const shown = shownAt(width);
    expect(shown.split("\n").filter((line) => Bun.stringWidth(line) > width)).toEqual([]);
    const omitted = /Omitted:([^.]*)\.\s--wide/.exec(shown)?.[1].trim().split(/,\s/) ?? [];
    expect(["ZONE", "ADDRESS"]).toEqual(expect.arrayContaining(omitted));
    for (const [at, name] of HEAD.entries())
      expect(shown.includes(ROWS[0][at].slice(0, 6))).toBe(!omitted.includes(name));
    for (const whole of [ROWS[0][0], ROWS[1][4], "konsul cluster leave b"]) expect(shown).toContain(whole);
  }
});

test("the least useful column goes first, and an empty one before it", () => {
  const rows = [["a", "eu-west-1a", "10.0.1.10:7000", "-"]];
  const head = ["NAME", "ZONE", "ADDRESS", "LOCK DELAY"];
  expect(shownAt(40, head, rows)).toEndWith("Omitted: LOCK DELAY. --wide shows all.");
  expect(shownAt(20, head, rows)).toStartWith("NAME  ADDRESS\n");
});

test("a long value of a field stays whole, on a line of its own", () => {
  const rows = [
    ["name", "shop"],
    ["rules", "one value that is longer than the line"],
  ];
  expect(shownAt(30, ["FIELD", "VALUE"], rows)).toBe(`FIELD  VALUE\nname   shop\nrules\n${rows[1][1]}`);
});

test.each(["wide", "json"])("with --%s, a table is that of a pipe", (flag) => {
  layOutFor(new ParsedArgs([], new Map([[flag, ["true"]]])));
  expect(shownAt(40)).toBe(shownAt(undefined));
});

test("sentences wrap between words, and only on a terminal of known width", () => {
  const sentence =
    "  The \u001B[31mserver's\u001B[0m disk isn't 日本語 full, and 12 % of it is free for node-0a1b2c3d (db-1).";
  expect(wrap(sentence, { columns: undefined })).toBe(sentence);
  expect(Bun.stripANSI(wrap(sentence, { columns: 33 }))).toBe(
    "  The server's disk isn't 日本語\n  full, and 12 % of it is free\n  for db-1 (node-0a1b2c3d).",
  );
});

test.each([
  ["If it is lost, remove it with ", "konsul cluster leave node-0a1b2c3d", ". Then add another server."],
  ["It failed: ", "konsul cluster status", " shows the unreachable voters of this cluster"],
  ["Stop all and run ", "konsul recover --from DIR", " on the newest data directory"],
  ["Undo: ", "konsul kv revert 'it'\\''s, a key. ' --to 5 --keep-since 7 --http-addr a,b", ""],
  ["To preview it: ", "konsul kv revert first --to 5 --dry-run", ""],
  ["To preview it: ", "konsul kv revert v1. --to 5", ""],
  ["It is down. Command: ", "unknown-tool start it. now", ""],
  ["Then: ", ". prod/admin.env && konsul cluster status", ""],
  ["Restore it: ", "printf %s 'a b' | konsul acl policy set web --file -", ""],
  ["To reach etcd's API: ", 'echo "$KONSUL_CA_CERT" > ca.pem && etcdctl --cacert ca.pem member list', ""],
  ["It is PKCS#12, which ", "openssl pkcs12 -in a.p12 -nodes -out NEW.pem", ", converts"],
  ["The token lacks kv:read on ", '"a \\" key with spaces"', ", so ask for it"],
  ["It was changed at ", "2027-01-02 03:49:43.191 UTC", " by somebody"],
  ["There is no such key: ", "an argument with spaces", " (not_found)"],
  ["Skipped ", "a key of the server", ": it has changed"],
])("%s%s is never wrapped", (before, whole, after) => {
  layOutFor(new ParsedArgs(["an argument with spaces"], new Map()));
  keepWhole("a key of the server");
  for (const columns of WIDTHS) {
    const wrapped = wrap(before + whole + after, { columns });
    expect(wrapped).toContain(whole);
    expect(wrapped.replaceAll("\n", " ")).toBe(before + whole + after);
    expect(wrapped.split("\n").filter((line) => line.length > columns && !line.includes(whole))).toEqual([]);
  }
});

test("the command that restores a replaced object is never wrapped, whatever its values are", () => {
  const before = [["--description", 'says "go to bed"\nat night']];
  const restore = commandLine(["konsul", "acl", "role", "set", "night"], before);
  using info = spyOn(say, "info").mockImplementation(() => undefined);
  reportRemoved({ label: "role night", before, after: [], restore });
  expect(wrap(info.mock.lastCall[0], { columns: 30 })).toContain(restore);
});

test("no example of a command would be wrapped in a sentence", () => {
  const commands = Object.values(EXAMPLES).flatMap(({ lines }) => lines.filter((line) => /^konsul [^#]*$/.test(line)));
  expect(commands.length).toBeGreaterThan(50);
  expect(commands.filter((command) => !wrap(`Now run ${command}`, { columns: 20 }).includes(command))).toEqual([]);
});

test("a name replaces a server's ID, but not in a command or a path, nor if the name is ambiguous", () => {
  const servers = [
    { id: "n1", name: "db-1" },
    { id: "n2", name: "twin" },
    { id: "n3", name: "twin" },
  ];
  const rest = ", n2 and n10 wait for /data/n1: run konsul cluster leave n1.";
  expect(withServerNames(`n1${rest}`, servers)).toBe(`db-1${rest}`);
  expect(withServerNames("n1 (db-1) leads", servers)).toBe("n1 (db-1) leads");
});

test("an ID that is a number or a word is not replaced", () => {
  const servers = ["1", "a", "leader"].map((id) => ({ id, name: `db-${id}` }));
  const sentence = "1 of 3 voters is a leader, with a failure tolerance of 1.";
  expect(withServerNames(sentence, servers)).toBe(sentence);
});
