import { statSync } from "node:fs";
import { batches, keyBytes } from "../../base/index.ts";
import { Client, failure } from "../agent-api/client.ts";
import { toRecord } from "../agent-api/json-record.ts";
import type { ParsedArgs } from "../command.ts";
import { CommandFailed, Unreachable } from "../errors.ts";
import { inputFileName, spoolToTempFile, streamInput } from "../input.ts";
import { say } from "../terminal/messages.ts";
import { withProgress } from "../terminal/progress.ts";
import { BulkChange } from "./bulk-change.ts";
import { readEntry, sizeOf, type Entry } from "./entry.ts";
import { jsonObjects } from "./json-values.ts";
import { allowingLargeValues, KeyWriter, operationsOf, type Send } from "./key-writer.ts";

const BATCH = {
  countMax: 64,
  sizeMax: 256 * 1024,
  sizeOf: ({ entry }: InputEntry): number => sizeOf(entry),
};
/** How long an import retries while the cluster is unavailable. */
const RETRY_TIMEOUT_MS = 60_000;
const RETRY_MS = 500;
/** Transient errors, from a leader election or overload. */
const TRANSIENT_ERRORS = new Set([
  "no_leader",
  "overloaded",
  "shutting_down",
  "rate_limited",
  "timeout",
  "outcome_unknown",
]);
/** Default limits of an agent. */
const [KEY_BYTES, VALUE_BYTES] = [1024, 512 * 1024];

interface InputEntry {
  readonly entry: Entry;
  readonly line: number;
  readonly holder: string | undefined;
}

/**
 * Reads JSON objects, one per line or in a list. All are validated before the first is written, so the input is read
 * twice.
 */
export async function importKeys(args: ParsedArgs): Promise<number> {
  const [given = "-"] = args.positionals;
  const isFile = given !== "-" && (statSync(inputFileName(given), { throwIfNoEntry: false })?.isFile() ?? true);
  const input = isFile ? { file: given, remove: () => undefined } : await spoolToTempFile(given);
  const name = given === "-" ? "standard input" : inputFileName(given);
  const read = (): AsyncGenerator<InputEntry> => entriesOf(args, { file: input.file, name });
  const client = new Client(args);
  const change = new BulkChange(args, "import");
  const writer = new KeyWriter(retryingSender(client), change);
  let total = 0;
  try {
    await withProgress(
      () => `Checking: ${total} keys`,
      async () => {
        for await (const one of read()) {
          if (isLarge(one.entry)) await checkAtAgent(client, one, name);
          total += 1;
        }
      },
    );
    await change.run(async () => {
      for await (const batch of batches(withoutLocksAndLeases(read(), change), BATCH)) {
        await store(writer, change, batch).catch((cause: unknown) => {
          const done = `${change.keyCount} of ${total} keys are ${change.isDryRun ? "checked" : "imported"}`;
          throw cause instanceof CommandFailed ? new CommandFailed(`${done}, then: ${name}, ${cause.message}`) : cause;
        });
      }
    }, total);
  } finally {
    input.remove();
  }
  return change.report(client, { imported: change.keyCount });
}

async function* withoutLocksAndLeases(all: AsyncIterable<InputEntry>, change: BulkChange): AsyncGenerator<InputEntry> {
  for await (const input of all) {
    if (input.holder === undefined) yield input;
    else change.skipped.push({ key: input.entry.key, reason: input.holder });
  }
}

async function* entriesOf(
  args: ParsedArgs,
  { file, name }: { readonly file: string; readonly name: string },
): AsyncGenerator<InputEntry> {
  const doubts = new Map<string, string | undefined>();
  for await (const object of jsonObjects(streamInput(file), name)) {
    const { holder, ...entry } = readEntry(object, { file: name, isConsul: args.has("consul"), doubts });
    yield { entry, holder, line: object.line };
  }
  for (const doubt of doubts.values()) if (doubt !== undefined) throw new CommandFailed(doubt);
}

function isLarge({ key, value, value_base64: base64 = "" }: Entry): boolean {
  const valueBytes = value === undefined ? (base64.length * 3) / 4 : Buffer.byteLength(value);
  return keyBytes(key).length > KEY_BYTES || valueBytes > VALUE_BYTES;
}

/**
 * Only the agent knows its limits. It checks them first, and then finds a condition that never holds, so that nothing
 * is written.
 */
async function checkAtAgent(client: Client, { entry, line }: InputEntry, name: string): Promise<void> {
  const failing = { op: "check-index", key: entry.key, index: Number.MAX_SAFE_INTEGER };
  const send = allowingLargeValues(async (...request) => client.request(...request));
  const reply = await send("POST", "/kv/txn", { operations: [...operationsOf({ entry }), failing] });
  if (reply.status === 400 || reply.status === 413)
    throw new CommandFailed(`Line ${line} of ${name}, key ${shortened(entry.key)}: ${failure(reply).message}`);
}

function shortened(key: string): string {
  return JSON.stringify(key.length > 100 ? `${key.slice(0, 100)}…` : key);
}

/** @throws CommandFailed that names the first line that the agent rejects */
async function store(writer: KeyWriter, change: BulkChange, batch: readonly InputEntry[]): Promise<void> {
  const [{ keyCount, skipped }, counts] = [change, { ...change.counts }];
  const skippedCount = skipped.length;
  for (const { entry } of batch) change.undo.covers({ key: entry.key });
  try {
    await writer.write(batch);
  } catch (cause) {
    if (!(cause instanceof CommandFailed) || cause instanceof Unreachable) throw cause;
    const [first, ...more] = batch;
    if (more.length === 0)
      throw new CommandFailed(`line ${first?.line}, key ${shortened(first?.entry.key ?? "")}: ${cause.message}`);
    // The batch is counted again, key by key.
    [change.keyCount, skipped.length] = [keyCount, skippedCount];
    Object.assign(change.counts, counts);
    for (const one of batch) await store(writer, change, [one]);
  }
}

/**
 * Writing the same keys again is harmless, so an unknown outcome is retried too. So is an agent that has never
 * responded, as scripts start one and import at once.
 */
function retryingSender(client: Client): Send {
  return async (...request) => {
    const deadline = performance.now() + RETRY_TIMEOUT_MS;
    for (let isFirst = true; ; isFirst = false) {
      const isLate = performance.now() >= deadline;
      let problem: CommandFailed;
      try {
        const reply = await client.request(...request);
        if (isLate || !TRANSIENT_ERRORS.has(String(toRecord(reply.bytes)["error"]))) return reply;
        problem = failure(reply);
      } catch (cause) {
        if (isLate || !(cause instanceof Unreachable)) throw cause;
        problem = cause;
      }
      if (isFirst) say.warn(`Retrying for up to ${RETRY_TIMEOUT_MS / 1000} s: ${problem.message}`);
      await Bun.sleep(RETRY_MS);
    }
  };
}
