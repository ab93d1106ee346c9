import { isBase64 } from "../../base/index.ts";
import { CommandFailed, keyPath, requireBody, UsageError, type ConsulClient } from "../index.ts";
import { asking } from "./asking.ts";
import { number, text, truth, type Command } from "./declaration.ts";
import { givenBytes } from "./given.ts";
import { keyNamed, newKeyNamed } from "./key.ts";
import { out, problem } from "./output.ts";
import type { Words } from "./words.ts";

export interface Pair {
  readonly Key: string;
  readonly Value: string | null;
  /** A string of digits if JavaScript cannot represent the number exactly. */
  readonly Flags: number | string;
  readonly LockIndex: number;
  readonly CreateIndex: number;
  readonly ModifyIndex: number;
  readonly Session?: string;
}

const MODIFY_INDEX = number("with -cas: the ModifyIndex that the key must still have");

export const KV_COMMANDS: readonly Command[] = [
  asking({
    name: "kv get",
    summary: "Prints the value of a key, or the keys below a prefix",
    takes: "[KEY_OR_PREFIX]",
    flags: {
      recurse: truth("all keys with this prefix, with their values"),
      keys: truth("only the names of the keys with this prefix"),
      separator: text("with -keys: lists names up to this separator; / by default"),
      detailed: truth("with flags, indexes and session"),
      base64: truth("values as base64"),
    },
    run: get,
  }),
  asking({
    name: "kv put",
    summary: "Writes a key; DATA may be @FILE, or - for standard input",
    takes: "KEY [DATA]",
    flags: {
      cas: truth("writes only if the key is unchanged since -modify-index; 0: if there is no such key"),
      "modify-index": MODIFY_INDEX,
      flags: number("a number that is stored with the key"),
      acquire: truth("locks the key for -session"),
      release: truth("releases the lock of -session"),
      session: text("the session that locks or releases"),
      base64: truth("DATA is base64"),
    },
    run: put,
  }),
  asking({
    name: "kv delete",
    summary: "Deletes a key, or all keys below a prefix",
    takes: "[KEY_OR_PREFIX]",
    flags: {
      recurse: truth("all keys with this prefix"),
      cas: truth("deletes only if the key is unchanged since -modify-index"),
      "modify-index": MODIFY_INDEX,
    },
    run: remove,
  }),
];

/** The pairs at a key, or below a prefix. */
export async function pairsAt(client: ConsulClient, key: string, isPrefix: boolean): Promise<readonly Pair[]> {
  const answer = await client.request(keyPath(key), { query: isPrefix ? { recurse: "" } : {}, expected: [404] });
  return answer.status === 404 ? [] : requireBody<readonly Pair[]>(answer.value);
}

async function get(client: ConsulClient, words: Words): Promise<number> {
  const key = keyNamed(words.positions[0] ?? "");
  const [isList, areKeys] = [words.has("recurse"), words.has("keys")];
  if (key === "" && !isList && !areKeys) throw new UsageError("Error! Missing KEY argument");
  if (areKeys && !isList) {
    const query = { keys: "", separator: words.one("separator") ?? "/" };
    const names = await client.request(keyPath(key), { query, expected: [404] });
    if (names.status !== 404) for (const name of requireBody<readonly string[]>(names.value)) out(name);
    return 0;
  }
  const pairs = await pairsAt(client, key, isList);
  if (pairs.length === 0 && !isList) {
    problem(`Error! No key exists at: ${key}`);
    return 1;
  }
  const isDetailed = words.has("detailed");
  const isEncoded = !areKeys && words.has("base64");
  for (const [at, pair] of pairs.entries()) {
    const bytes = Buffer.from(pair.Value ?? "", "base64");
    const value = isEncoded ? Buffer.from(pair.Value ?? "") : bytes;
    if (isDetailed)
      out(
        Buffer.concat([
          Buffer.from(`${at > 0 ? "\n" : ""}${detailsOf(pair, !areKeys)}`),
          areKeys ? Buffer.of() : value,
        ]),
      );
    else if (areKeys) out(pair.Key);
    else out(Buffer.concat([Buffer.from(isList ? `${pair.Key}:` : ""), value]));
  }
  return 0;
}

/** The fields of a key. The last one is its value, which follows. */
function detailsOf(pair: Pair, hasValue: boolean): string {
  const rows = [
    ["CreateIndex", pair.CreateIndex],
    ["Flags", pair.Flags],
    ["Key", pair.Key],
    ["LockIndex", pair.LockIndex],
    ["ModifyIndex", pair.ModifyIndex],
    ["Session", pair.Session ?? "-"],
    ...(hasValue ? [["Value", ""]] : []),
  ];
  return rows.map(([name, cell]) => `${String(name).padEnd(17)}${String(cell)}`).join("\n");
}

/** The query parameters of a write, and its success and failure messages. */
interface Verb {
  readonly query: Readonly<Record<string, string>>;
  readonly done: string;
  readonly failed: string;
}

function verbOf(words: Words, key: string): Verb {
  const written = `Success! Data written to: ${key}`;
  if (words.has("cas")) {
    const index = words.one("modify-index") ?? "0";
    const why = index === "0" ? "CAS performed with index=0 and key already exists." : "CAS failed";
    return { query: { cas: index }, done: written, failed: `Error! Did not write to ${key}: ${why}` };
  }
  const [isAcquired, isReleased] = [words.has("acquire"), words.has("release")];
  if (!isAcquired && !isReleased) return { query: {}, done: written, failed: `Error! Did not write to ${key}` };
  const session = words.one("session") ?? "";
  if (session === "") throw new UsageError("Error! Missing -session (required with -acquire and -release)");
  return isAcquired
    ? { query: { acquire: session }, done: `Success! Lock acquired on: ${key}`, failed: "Error! Did not acquire lock" }
    : { query: { release: session }, done: `Success! Lock released on: ${key}`, failed: "Error! Did not release lock" };
}

async function put(client: ConsulClient, words: Words): Promise<number> {
  const [given = "", data = ""] = words.positions;
  const key = newKeyNamed(given);
  const { query, done, failed } = verbOf(words, key);
  const bytes = givenBytes(data);
  const body = words.has("base64") ? fromBase64(bytes) : bytes;
  const flags = words.one("flags");
  const isDone = await client.json<unknown>(keyPath(key), {
    method: "PUT",
    body: new Blob([new Uint8Array(body)]),
    query: { ...query, ...(flags === undefined ? {} : { flags }) },
  });
  return told(isDone === true, done, failed);
}

function told(isDone: boolean, done: string, failed: string): number {
  if (isDone) out(done);
  else problem(failed);
  return isDone ? 0 : 1;
}

/** @throws CommandFailed */
function fromBase64(bytes: Uint8Array): Uint8Array {
  const encoded = Buffer.from(bytes)
    .toString()
    .replaceAll(/[\r\n]/g, "");
  if (!isBase64(encoded)) throw new CommandFailed("Error! Cannot base64 decode data: it must be base64 with padding");
  return Buffer.from(encoded, "base64");
}

async function remove(client: ConsulClient, words: Words): Promise<number> {
  const key = keyNamed(words.positions[0] ?? "");
  const [isList, isCompared, index] = [words.has("recurse"), words.has("cas"), words.one("modify-index") ?? "0"];
  if (key === "" && !isList) throw new UsageError("Error! Missing KEY argument");
  if (isCompared && isList) throw new UsageError("Cannot specify both -cas and -recurse!");
  if (isCompared && index === "0")
    throw new UsageError("Cannot delete a key that does not exist. Provide a -modify-index greater than 0.");
  if (!isCompared && index !== "0") throw new UsageError("Cannot specify -modify-index without -cas!");
  const query = isList ? { recurse: "" } : isCompared ? { cas: index } : {};
  const isDone = await client.json<unknown>(keyPath(key), { method: "DELETE", query });
  return told(
    isDone === true,
    isList ? `Success! Deleted keys with prefix: ${key}` : `Success! Deleted key: ${key}`,
    `Error! Did not delete key ${key}: CAS failed`,
  );
}
