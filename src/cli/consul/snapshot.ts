import { extname } from "node:path";
import type { ArchiveSummary } from "../../api/consul/index.ts";
import { messageOf } from "../../base/index.ts";
import {
  CommandFailed,
  isStandardOutput,
  replaceFile,
  UsageError,
  writeVerified,
  type ConsulClient,
} from "../index.ts";
import { asking } from "./asking.ts";
import { number, text, truth, type Command } from "./declaration.ts";
import { FORMAT, wantsJson } from "./format.ts";
import { fileIn } from "./given.ts";
import { keyNamed } from "./key.ts";
import { out, problem } from "./output.ts";
import { SnapshotContent, tableOf } from "./snapshot-content.ts";
import type { Words } from "./words.ts";

export const SNAPSHOT_COMMANDS: readonly Command[] = [
  asking({
    name: "snapshot save",
    summary: "Saves a snapshot of the cluster; an existing FILE is replaced only after verification",
    takes: "FILE",
    flags: { "append-filename": text("adds version, dc or both to the name: version,dc") },
    run: save,
  }),
  asking({
    name: "snapshot restore",
    summary: "Restores a snapshot, replacing the whole state",
    takes: "FILE",
    run: async (client, words) => {
      const [file = ""] = words.positions;
      const body = fileIn(file);
      await check(file);
      const leftOut = (await client.done("snapshot", { body })).get("x-konsul-left-out");
      out("Restored snapshot");
      if (leftOut !== null) problem(`Left out: ${leftOut}`);
    },
  }),
  {
    name: "snapshot inspect",
    summary: "Verifies a snapshot, and shows its content",
    takes: "FILE",
    flags: {
      kvdetails: truth("also shows the size of keys"),
      kvdepth: number("with -kvdetails: the prefix depth by which keys are grouped; 2 by default"),
      kvfilter: text("with -kvdetails: only keys with this prefix"),
      format: FORMAT,
    },
    run: inspect,
  },
];

async function save(client: ConsulClient, words: Words): Promise<void> {
  const [given = ""] = words.positions;
  const file = await fileNamed(client, given, words.one("append-filename") ?? "");
  const answer = await client.download("snapshot");
  await writeVerified(file, partsOf(answer), { check, name: replaceFile });
  const say = isStandardOutput(file) ? problem : out;
  say(`Saved and verified snapshot to index ${answer.headers.get("x-consul-index") ?? "0"}`);
}

async function* partsOf({ body }: Response): AsyncGenerator<Uint8Array> {
  try {
    yield* body ?? [];
  } catch (cause) {
    throw new CommandFailed(`The snapshot broke off: ${messageOf(cause)}`);
  }
}

/** Inserts the parts of `-append-filename` before the extension. @throws CommandFailed, UsageError */
async function fileNamed(client: ConsulClient, file: string, wanted: string): Promise<string> {
  const parts = wanted.split(",").filter((part) => part !== "");
  const unknown = parts.find((part) => !["version", "dc"].includes(part));
  if (unknown !== undefined) throw new UsageError(`-append-filename takes version and dc, not ${unknown}`);
  if (parts.length === 0) return file;
  const { Config } = await client.json<{ readonly Config: { readonly Version: string; readonly Datacenter: string } }>(
    "agent/self",
  );
  const added = [["version", Config.Version] as const, ["dc", Config.Datacenter] as const]
    .filter(([part]) => parts.includes(part))
    .map(([, value]) => `-${value}`);
  const ending = extname(file);
  return `${file.slice(0, file.length - ending.length)}${added.join("")}${ending}`;
}

async function check(file: string): Promise<ArchiveSummary> {
  return read(file, new SnapshotContent());
}

/** @throws CommandFailed if the snapshot is damaged */
async function read(file: string, content: SnapshotContent): Promise<ArchiveSummary> {
  const { readArchive } = await import("../../api/consul/index.ts");
  try {
    return await readArchive(Bun.file(file).stream(), async (state) => content.read(state));
  } catch (cause) {
    throw new CommandFailed(`This is no whole snapshot: ${messageOf(cause)}`);
  }
}

async function inspect(words: Words): Promise<void> {
  const [file = ""] = words.positions;
  const isJson = wantsJson(words);
  const keys = words.has("kvdetails")
    ? { depth: Number(words.one("kvdepth") ?? "2"), prefix: keyNamed(words.one("kvfilter") ?? "") }
    : undefined;
  const content = new SnapshotContent(keys);
  fileIn(file);
  const { id, size, index, term, version } = await read(file, content);
  const meta = { ID: id, Size: size, Index: index, Term: term, Version: version };
  const [stats, keyStats] = [content.types.sorted, keys === undefined ? null : content.keys.sorted];
  const totals = { TotalSize: content.types.total, TotalSizeKV: content.keys.total };
  if (isJson) return out(JSON.stringify({ Meta: meta, Stats: stats, StatsKV: keyStats, ...totals }, undefined, 3));
  const head = Object.entries(meta).map(([name, value]) => ` ${name.padEnd(13)}${value}`);
  out([...head, "", tableOf("Type", content.types)].join("\n"));
  if (keyStats !== null) out(`\n${tableOf("Key Name", content.keys)}`);
}
