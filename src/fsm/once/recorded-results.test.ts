// A result that is stored under an idempotency key is part of the state hash, which servers of different releases
// compare. Each file in `recorded` has logs, as pairs of a command and the hash that its release had after it. No file
// may ever change: a release with a new command adds one.
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "bun:test";
import { COMMAND_SINCE, createKonsulFsm, decodeCommand } from "../index.ts";
import { applyNext } from "../testing/log.ts";
import { resultToText } from "./result-text.ts";

const DIRECTORY = join(import.meta.dir, "recorded");
/** These wrap another command, and cannot stand under a key themselves. */
const WRAPPERS = new Set(["once", "once-for", "authored", "authored-as"]);

const recordings = readdirSync(DIRECTORY).map((name) => ({
  name,
  logs: JSON.parse(Buffer.from(Bun.gunzipSync(readFileSync(join(DIRECTORY, name)))).toString()),
}));

test.each(recordings)("the logs of $name give the hashes that they gave", ({ logs }) => {
  for (const log of logs) {
    const fsm = createKonsulFsm();
    for (const [text, hash] of log) {
      const command = Buffer.from(text, "base64");
      const result = applyNext(fsm, { kind: "once", key: String(fsm.appliedIndex + 1), command });
      expect(fsm.stateHash(), `${decodeCommand(command).kind} gives ${resultToText(result)}`).toBe(hash);
    }
  }
});

test("the recorded logs have every kind of command", () => {
  const entries = recordings.flatMap(({ logs }) => logs.flat());
  const kinds = new Set(entries.map(([text]) => decodeCommand(Buffer.from(text, "base64")).kind));
  expect(Object.keys(COMMAND_SINCE).filter((kind) => !kinds.has(kind) && !WRAPPERS.has(kind))).toEqual([]);
});
