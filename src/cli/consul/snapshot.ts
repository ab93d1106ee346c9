import { statSync } from "node:fs";
import { extname } from "node:path";
import type { ArchiveSummary } from "../../api/consul/index.ts";
import { messageOf } from "../../base/index.ts";
import {
  CommandFailed,
  isStandardOutput,
  replaceFile,
  spoolToTempFile,
  UsageError,
  writeVerified,
  type ConsulClient,
} from "../index.ts";
import { apiCommand } from "./api-command.ts";
import type { Args } from "./args.ts";
import { openBlob } from "./argument-data.ts";
import { boolean, FORMAT, number, string, wantsJson, type Command } from "./declaration.ts";
import { normalizeKey } from "./key.ts";
import { out, printError } from "./output.ts";
import { SnapshotContent, statsTable } from "./snapshot-content.ts";

export const SNAPSHOT_COMMANDS: readonly Command[] = [
  apiCommand({
    name: "snapshot save",
    summary: "Saves a snapshot of the cluster; an existing FILE is replaced only after verification",
    usage: "FILE",
    flags: { "append-filename": string("adds version, dc or both to the name: version,dc") },
    run: save,
  }),
  apiCommand({
    name: "snapshot restore",
    summary: "Restores a snapshot, replacing the whole state",
    usage: "FILE",
    run: restore,
  }),
  {
    name: "snapshot inspect",
    summary: "Verifies a snapshot, and shows its content",
    usage: "FILE",
    flags: {
      kvdetails: boolean("also shows the size of keys"),
      kvdepth: number("with -kvdetails: the prefix depth by which keys are grouped; 2 by default"),
      kvfilter: string("with -kvdetails: only keys with this prefix"),
      format: FORMAT,
    },
    run: inspect,
  },
];

async function save(client: ConsulClient, args: Args): Promise<void> {
  const [given = ""] = args.positionals;
  const file = await fileNamed(client, given, args);
  const response = await client.download("snapshot");
  await writeVerified(file, partsOf(response), { check, name: replaceFile });
  const say = isStandardOutput(file) ? printError : out;
  say(`Saved and verified snapshot to index ${response.headers.get("x-consul-index") ?? "0"}`);
}

async function restore(client: ConsulClient, args: Args): Promise<void> {
  const [given = ""] = args.positionals;
  openBlob(given);
  // The snapshot is read twice, which a pipe does not allow.
  const copy = statSync(given).isFile() ? undefined : await spoolToTempFile(given);
  try {
    const file = copy?.file ?? given;
    await check(file);
    const headers = await client.done("snapshot", { body: openBlob(file) });
    out("Restored snapshot");
    const leftOut = headers.get("x-konsul-left-out");
    if (leftOut !== null) printError(`Left out: ${leftOut}`);
    if (headers.has("x-konsul-token-revoked"))
      printError(
        "Your token is not in this snapshot, so the restore has revoked it: use a token from the snapshot. If it has none, run consul acl bootstrap",
      );
  } finally {
    copy?.remove();
  }
}

async function* partsOf({ body }: Response): AsyncGenerator<Uint8Array> {
  try {
    yield* body ?? [];
  } catch (cause) {
    throw new CommandFailed(`The snapshot download was interrupted: ${messageOf(cause)}`);
  }
}

/** Inserts the parts of `-append-filename` before the extension. @throws CommandFailed, UsageError */
async function fileNamed(client: ConsulClient, file: string, args: Args): Promise<string> {
  const parts = (args.one("append-filename") ?? "").split(",").filter((part) => part !== "");
  const unknown = parts.find((part) => !["version", "dc"].includes(part));
  if (unknown !== undefined) throw new UsageError(`-append-filename takes version and dc, not ${unknown}`);
  if (parts.length === 0) return file;
  const { Config } = await client.json<{ readonly Config: { readonly Version: string; readonly Datacenter: string } }>(
    "agent/self",
  );
  const named = args.one("datacenter") ?? "";
  const datacenter = named === "" ? Config.Datacenter : named;
  const added = [["version", Config.Version] as const, ["dc", datacenter] as const]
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
    throw new CommandFailed(`Invalid snapshot: ${messageOf(cause)}`);
  }
}

async function inspect(args: Args): Promise<void> {
  const [file = ""] = args.positionals;
  const isJson = wantsJson(args);
  const keys = args.has("kvdetails")
    ? { depth: Number(args.one("kvdepth") ?? "2"), prefix: normalizeKey(args.one("kvfilter") ?? "") }
    : undefined;
  const content = new SnapshotContent(keys);
  openBlob(file);
  const { id, size, index, term, version } = await read(file, content);
  const meta = { ID: id, Size: size, Index: index, Term: term, Version: version };
  const [stats, keyStats] = [content.types.sorted, keys === undefined ? null : content.keys.sorted];
  const totals = { TotalSize: content.types.total, TotalSizeKV: content.keys.total };
  if (isJson) return out(JSON.stringify({ Meta: meta, Stats: stats, StatsKV: keyStats, ...totals }, undefined, 3));
  const head = Object.entries(meta).map(([name, value]) => ` ${name.padEnd(13)}${value}`);
  out([...head, "", statsTable("Type", content.types)].join("\n"));
  if (keyStats !== null) out(`\n${statsTable("Key Name", content.keys)}`);
}
