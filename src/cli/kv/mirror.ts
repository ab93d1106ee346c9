import { plural, printable } from "../../base/index.ts";
import { BulkError, Run } from "../../bulk/index.ts";
import { withQuery } from "../../client/index.ts";
import { Client, failure, toCommandError } from "../agent-api/client.ts";
import { tokenInFile } from "../agent-api/credential-files.ts";
import type { ParsedArgs } from "../command.ts";
import { CommandFailed, UsageError } from "../errors.ts";
import { inputPath } from "../input.ts";
import { say } from "../terminal/messages.ts";
import { BulkChange, effectsText, keysText, skippedText } from "./bulk-change.ts";
import { directoryPrefix, exclusionOf } from "./file-keys.ts";
import { LeftOutLog } from "./mirror-log.ts";
import { atSource, planPass, RECORDS, sourceFailure, type Mirror, type Plan, type Side } from "./mirror-plan.ts";
import { MirrorService } from "./mirror-service.ts";
import { recordSetback, writePass } from "./mirror-write.ts";
import { senderOf } from "./sender.ts";

/** The wait of a blocking query, and so the interval of heartbeats. */
const WAIT_MS = 10_000;
/** A timer may fire a little early. */
const TIMER_SLACK_MS = 100;
const RETRY_MS = 5000;
/** A deletion counts as under way while it grows by more than this between two plans. */
const FEW_DELETIONS = 20;

/** Makes the keys under a prefix equal to those of a linked datacenter, and keeps them so. */
export async function mirror(args: ParsedArgs): Promise<number> {
  const isOnce = args.has("once") || args.has("dry-run");
  for (const flag of ["yes", "json"])
    if (args.has(flag) && !isOnce) throw new UsageError(`--${flag} is for one pass, so it needs --once`);
  for (const flag of ["once", "dry-run", "datacenter"])
    if (args.has(flag) && args.has("service")) throw new UsageError(`--service cannot be used with --${flag}`);
  if (args.one("service") === "") throw new UsageError("--service must not be empty");
  return isOnce ? once(args, mirrorOf(args)) : follow(args, mirrorOf(args));
}

/** Reads the token files. @throws UsageError, CommandFailed */
function mirrorOf(args: ParsedArgs): Mirror {
  const [from = "", to = from] = args.positionals.map((prefix) => directoryPrefix(prefix));
  const name = args.one("from")?.toLowerCase() ?? "";
  if (name === "") throw new UsageError("--from is required: the name of a linked datacenter");
  if ([from, to].some((prefix) => RECORDS.startsWith(prefix) || prefix.startsWith(RECORDS)))
    throw new UsageError(`A prefix must not be empty, or overlap ${RECORDS}`);
  const copy = { client: new Client(args), prefix: to };
  const tokenFile = args.one("from-token-file");
  const token = tokenFile === undefined ? undefined : tokenInFile(inputPath(tokenFile), "--from-token-file");
  const source = { client: copy.client.in(name, token), prefix: from };
  const patterns = [...new Set(args.all("exclude"))].toSorted();
  return { name, source, copy, patterns, isExcluded: exclusionOf(patterns, [from, to]) };
}

async function once(args: ParsedArgs, sides: Mirror): Promise<number> {
  const { client, prefix } = sides.copy;
  let plan = await (args.has("dry-run") ? planPass(sides) : settledPlan(sides));
  const { doubt, steps } = plan;
  const change = new BulkChange(args, "mirror");
  change.undo.covers({ prefix });
  change.run.countMany("unchanged", plan.unchanged);
  for (const one of plan.skipped) change.run.skip(one);
  if (change.isDryRun) for (const step of steps) change.run.countStep(step);
  else if (doubt !== undefined && !args.has("yes")) {
    await recordSetback(senderOf(client), prefix, plan);
    throw new CommandFailed(refusal(doubt));
  } else
    await change.perform(
      client,
      async (sender) => {
        while (!(await writePass(sender, prefix, plan, change.run))) {
          plan = await settledPlan(sides);
          if (plan.doubt !== undefined && plan.doubt !== doubt) throw new CommandFailed(refusal(plan.doubt));
          change.run.forgetSkipped();
          for (const one of plan.skipped) change.run.skip(one);
        }
      },
      steps.length,
    );
  const needed = change.isDryRun ? doubt : undefined;
  const notes = needed === undefined ? [] : [printable(`This needs --once --yes, as ${needed}`)];
  return change.report(client, { mirrored: change.run.keyCount, needs_confirmation: needed }, notes);
}

async function follow(args: ParsedArgs, sides: Mirror): Promise<never> {
  const service = new MirrorService(args.one("service"));
  const leftOut = new LeftOutLog();
  for (const { client } of [sides.source, sides.copy]) client.replaceTokenWhenDenied();
  sides.copy.client.onRetry = ({ message }) => service.logRetry(message);
  sides.source.client.onRetry = (cause) => service.logRetry(sourceFailure(sides.name, cause).message);
  for (;;) {
    try {
      await service.check(sides.copy.client);
      await passAndWait(sides, service, leftOut);
    } catch (cause) {
      if (cause instanceof UsageError || !(cause instanceof CommandFailed || cause instanceof BulkError)) throw cause;
      await service.retry(cause.message);
      await Bun.sleep(RETRY_MS);
    }
  }
}

/** Returns when the next pass is due. */
async function passAndWait(sides: Mirror, service: MirrorService, leftOut: LeftOutLog): Promise<void> {
  const { client, prefix } = sides.copy;
  const startedAt = performance.now();
  const plan = await settledPlan(sides);
  const written: string[] = [];
  const run = new Run({ onCount: (_, key) => void written.push(key) });
  leftOut.name(plan.skipped);
  await recordSetback(senderOf(client), prefix, plan);
  const isDone = plan.doubt !== undefined || (await writePass(senderOf(client), prefix, plan, run));
  if (written.length > 0)
    say.info(printable(`Mirrored ${plural(written.length, "key")}: ${effectsText(run)}: ${keysText(written)}`));
  const failed = [...plan.skipped, ...run.skipped].find(({ isFailure }) => isFailure === true);
  const problem = plan.doubt === undefined ? failed && skippedText(failed) : refusal(plan.doubt);
  const tell = async (): Promise<void> =>
    service.tell(problem === undefined ? "passing" : "critical", problem ?? printable(`Following ${plan.origin.from}`));
  if (isDone) await tell();
  // A busy prefix gets at most half of the time.
  await Bun.sleep(Math.min(performance.now() - startedAt, RETRY_MS));
  if (!isDone) return;
  while (!(await hasAnyChanged(sides, plan))) await tell();
}

/** A move or a recursive delete goes in steps, and may end with an empty source, which must stop the mirror. */
async function settledPlan(sides: Mirror): Promise<Plan> {
  for (let before = 0; ; await Bun.sleep(RETRY_MS)) {
    const plan = await planPass(sides);
    const count = plan.steps.filter(({ effect }) => effect === "deleted").length;
    if (plan.doubt !== undefined || count <= before + FEW_DELETIONS) return plan;
    say.info(`${plural(count, "key")} would be deleted: waiting until the deletions at the source have ended`);
    before = count;
  }
}

/** The mirror's own writes count too, as they could hide a local edit during its pass. */
async function hasAnyChanged({ name, source, copy }: Mirror, { origin, copyIndex }: Plan): Promise<boolean> {
  const ended = new AbortController();
  const waits = [
    atSource(name, hasChanged(source, origin.index, ended.signal)),
    hasChanged(copy, copyIndex, ended.signal),
    hasChanged({ ...copy, prefix: RECORDS + copy.prefix }, copyIndex, ended.signal),
  ];
  const ofAll = async (wait: Promise<boolean>): Promise<boolean> =>
    (await wait) || (await Promise.all(waits)).includes(true);
  return Promise.race(waits.map(ofAll)).finally(() => ended.abort());
}

/** A change that comes with the timeout is found by the next query, which has the same index. */
async function hasChanged({ client, prefix }: Side, index: number, signal: AbortSignal): Promise<boolean> {
  const path = withQuery("/kv/", { prefix, keys: true, limit: 1, index, wait: `${WAIT_MS}ms`, consistent: true });
  const sentAt = performance.now();
  const reply = await client.transport
    .attempt({ path, signal, attemptMs: WAIT_MS + client.timeoutMs })
    .catch((cause: unknown) => {
      throw toCommandError(cause);
    });
  if (reply.status >= 300) throw failure(reply);
  return performance.now() - sentAt < WAIT_MS - TIMER_SLACK_MS;
}

function refusal(doubt: string): string {
  return printable(`Stopped, as ${doubt}. See the plan with --dry-run, and confirm it with --once --yes`);
}
