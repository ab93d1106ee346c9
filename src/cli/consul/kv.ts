import { isBase64 } from "../../base/index.ts";
import { CommandFailed, keyPath, onTerminal, requireBody, UsageError, type ConsulClient } from "../index.ts";
import { apiCommand } from "./api-command.ts";
import { number, string, boolean, type Command } from "./declaration.ts";
import { argumentBytes } from "./argument-data.ts";
import { normalizeKey, validateNewKey } from "./key.ts";
import { out, printError } from "./output.ts";
import type { Args } from "./args.ts";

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
  apiCommand({
    name: "kv get",
    summary: "Prints the value of a key, or the keys below a prefix",
    usage: "[KEY_OR_PREFIX]",
    flags: {
      recurse: boolean("all keys with this prefix, with their values"),
      keys: boolean("only the names of the keys with this prefix"),
      separator: string("with -keys: lists names up to this separator; / by default"),
      detailed: boolean("with flags, indexes and session"),
      base64: boolean("values as base64"),
    },
    run: get,
  }),
  apiCommand({
    name: "kv put",
    summary: "Writes a key; DATA may be @FILE, or - for standard input",
    usage: "KEY [DATA]",
    flags: {
      cas: boolean("writes only if the key is unchanged since -modify-index; 0: if there is no such key"),
      "modify-index": MODIFY_INDEX,
      flags: number("a number that is stored with the key"),
      acquire: boolean("locks the key for -session"),
      release: boolean("releases the lock of -session"),
      session: string("the session that locks or releases"),
      base64: boolean("DATA is base64"),
    },
    run: put,
  }),
  apiCommand({
    name: "kv delete",
    summary: "Deletes a key, or all keys below a prefix",
    usage: "[KEY_OR_PREFIX]",
    flags: {
      recurse: boolean("all keys with this prefix"),
      cas: boolean("deletes only if the key is unchanged since -modify-index"),
      "modify-index": MODIFY_INDEX,
    },
    run: remove,
  }),
];

/** The pairs at a key, or below a prefix. */
export async function fetchPairs(client: ConsulClient, key: string, isPrefix: boolean): Promise<readonly Pair[]> {
  const response = await client.request(keyPath(key), { query: isPrefix ? { recurse: "" } : {}, expected: [404] });
  return response.status === 404 ? [] : requireBody<readonly Pair[]>(response.value);
}

async function get(client: ConsulClient, args: Args): Promise<number> {
  const key = normalizeKey(args.positionals[0] ?? "");
  const [isList, areKeys] = [args.has("recurse"), args.has("keys")];
  if (key === "" && !isList && !areKeys) throw new UsageError("Error! Missing KEY argument");
  if (areKeys && !isList) {
    const query = { keys: "", separator: args.one("separator") ?? "/" };
    const names = await client.request(keyPath(key), { query, expected: [404] });
    if (names.status !== 404) for (const name of requireBody<readonly string[]>(names.value)) out(onTerminal(name));
    return 0;
  }
  const pairs = await fetchPairs(client, key, isList);
  if (pairs.length === 0 && !isList) {
    printError(`Error! No key exists at: ${key}`);
    return 1;
  }
  const isDetailed = args.has("detailed");
  const isEncoded = !areKeys && args.has("base64");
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
    else if (areKeys) out(onTerminal(pair.Key));
    else out(Buffer.concat([Buffer.from(isList ? `${onTerminal(pair.Key)}:` : ""), value]));
  }
  return 0;
}

/** The fields of a key. The last one is its value, which follows. */
function detailsOf(pair: Pair, hasValue: boolean): string {
  const rows = [
    ["CreateIndex", pair.CreateIndex],
    ["Flags", pair.Flags],
    ["Key", onTerminal(pair.Key)],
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

function verbOf(args: Args, key: string): Verb {
  const written = `Success! Data written to: ${key}`;
  if (args.has("cas")) {
    const index = args.one("modify-index") ?? "0";
    const why = index === "0" ? "CAS performed with index=0 and key already exists." : "CAS failed";
    return { query: { cas: index }, done: written, failed: `Error! Did not write to ${key}: ${why}` };
  }
  const [isAcquired, isReleased] = [args.has("acquire"), args.has("release")];
  if (!isAcquired && !isReleased) return { query: {}, done: written, failed: `Error! Did not write to ${key}` };
  const session = args.one("session") ?? "";
  if (session === "") throw new UsageError("Error! Missing -session (required with -acquire and -release)");
  return isAcquired
    ? { query: { acquire: session }, done: `Success! Lock acquired on: ${key}`, failed: "Error! Did not acquire lock" }
    : { query: { release: session }, done: `Success! Lock released on: ${key}`, failed: "Error! Did not release lock" };
}

async function put(client: ConsulClient, args: Args): Promise<number> {
  const [given = "", data = ""] = args.positionals;
  const key = validateNewKey(given);
  const { query, done, failed } = verbOf(args, key);
  const bytes = argumentBytes(data);
  const body = args.has("base64") ? fromBase64(bytes) : bytes;
  const flags = args.one("flags");
  const isDone = await client.json<unknown>(keyPath(key), {
    method: "PUT",
    body: new Blob([new Uint8Array(body)]),
    query: { ...query, ...(flags === undefined ? {} : { flags }) },
  });
  return report(isDone === true, done, failed);
}

function report(isDone: boolean, done: string, failed: string): number {
  if (isDone) out(done);
  else printError(failed);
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

async function remove(client: ConsulClient, args: Args): Promise<number> {
  const key = normalizeKey(args.positionals[0] ?? "");
  const [isList, isCompared, index] = [args.has("recurse"), args.has("cas"), args.one("modify-index") ?? "0"];
  if (key === "" && !isList) throw new UsageError("Error! Missing KEY argument");
  if (isCompared && isList) throw new UsageError("Cannot specify both -cas and -recurse!");
  if (isCompared && index === "0")
    throw new UsageError("Cannot delete a key that does not exist. Provide a -modify-index greater than 0.");
  if (!isCompared && index !== "0") throw new UsageError("Cannot specify -modify-index without -cas!");
  const query = isList ? { recurse: "" } : isCompared ? { cas: index } : {};
  const isDone = await client.json<unknown>(keyPath(key), { method: "DELETE", query });
  return report(
    isDone === true,
    isList ? `Success! Deleted keys with prefix: ${key}` : `Success! Deleted key: ${key}`,
    `Error! Did not delete key ${key}: CAS failed`,
  );
}
