import { statSync } from "node:fs";
import {
  allowingLargeValues,
  apply,
  BulkError,
  check,
  importSteps,
  readEntries,
  UnclearFormat,
  type Agent,
  type AgentRequest,
  type Step,
} from "../../bulk/index.ts";
import { Client, failure, type ApiResponse } from "../agent-api/client.ts";
import { toRecord } from "../agent-api/json-record.ts";
import type { ParsedArgs } from "../command.ts";
import { Unreachable, type CommandFailed } from "../errors.ts";
import { inputFileName, spoolToTempFile, streamInput } from "../input.ts";
import { say } from "../terminal/messages.ts";
import { agentOf } from "./agent.ts";
import { BulkChange } from "./bulk-change.ts";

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

/**
 * Reads JSON objects, one per line or in a list. All are checked before the first is written, so the input is read
 * twice.
 */
export async function importKeys(args: ParsedArgs): Promise<number> {
  const [given = "-"] = args.positionals;
  const isFile = given !== "-" && (statSync(inputFileName(given), { throwIfNoEntry: false })?.isFile() ?? true);
  const input = isFile ? { file: given, remove: () => undefined } : await spoolToTempFile(given);
  const name = given === "-" ? "standard input" : inputFileName(given);
  const client = new Client(args);
  const agent = allowingLargeValues({ ...agentOf(client), send: retryingSender(client) });
  const steps = async function* (change: BulkChange): AsyncGenerator<Step> {
    const entries = readEntries(streamInput(input.file), { file: name, isConsul: args.has("consul") });
    for await (const step of importSteps(entries, change.skipped)) {
      change.undo.covers({ key: step.key });
      yield step;
    }
  };
  const [plan, isDryRun] = [new BulkChange(args, "import", true), args.has("dry-run")];
  const change = isDryRun ? plan : new BulkChange(args, "import");
  try {
    await plan.run(async () => check(agent, steps(plan), plan, { countsRepeats: isDryRun }));
    if (!isDryRun) await change.run(async () => apply(agent, steps(change), change), plan.keyCount);
  } catch (cause) {
    throw cause instanceof UnclearFormat ? new BulkError(`${cause.message}. For base64, add --consul`) : cause;
  } finally {
    input.remove();
  }
  return change.report(client, { imported: change.keyCount });
}

/**
 * An unknown outcome is retried too, with the same idempotency key, so that the undo knows every write. So is an agent
 * that has never responded, as scripts start one and import at once.
 */
function retryingSender(client: Client): Agent<ApiResponse>["send"] {
  return async ({ method, path, body, onceKey }: AgentRequest) => {
    const keptSeconds = String((2 * RETRY_TIMEOUT_MS) / 1000);
    const headers = onceKey === undefined ? {} : { "Idempotency-Key": onceKey, "Idempotency-TTL": keptSeconds };
    const deadline = performance.now() + RETRY_TIMEOUT_MS;
    for (let isFirst = true; ; isFirst = false) {
      const isLate = performance.now() >= deadline;
      let problem: CommandFailed;
      try {
        const reply = await client.request(method, path, body, headers);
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
