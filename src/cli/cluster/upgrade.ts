import { printable } from "../../base/index.ts";
import { Client } from "../agent-api/client.ts";
import type { ParsedArgs } from "../command.ts";
import { CommandFailed } from "../errors.ts";
import { printResult, table, text } from "../terminal/output.ts";

/** A follower learns the release of a restarted server about a second late. */
const RELEASE_TRIES = 6;
const RELEASE_PAUSE_MS = 500;

export async function upgradeStatus(args: ParsedArgs): Promise<number> {
  const body = await new Client(args).json("GET", "/cluster/upgrade");
  const { cluster_version: current, next_version: next, members, behind } = body;
  const rows = members.map(({ id, name, version, voter, cluster_versions: { min, max } }) => [
    id,
    version,
    voter ? "voter" : "learner",
    `${min} to ${max}`,
    text(name),
  ]);
  const first = `cluster version ${text(current)}${next === null ? "" : `, can be raised to ${text(next)}`}`;
  const note = [...behind];
  if (next !== null)
    note.push("When you are sure, run konsul cluster upgrade finalize. You cannot downgrade after that");
  return printResult(args, body, {
    text: `${first}\n${table(["ID", "RELEASE", "ROLE", "CLUSTER VERSIONS", "NAME"], rows, { optional: ["ROLE"] })}`,
    note,
  });
}

export async function finalize(args: ParsedArgs): Promise<number> {
  const client = new Client(args);
  await checkOneRelease(client);
  const body = await client.json("POST", "/cluster/upgrade/finalize");
  return printResult(args, body, {
    note: `${body.message}: cluster version ${body.cluster_version}`,
  });
}

/** The leader compares only cluster versions, which two releases may share. @throws CommandFailed */
async function checkOneRelease(client: Client): Promise<void> {
  for (let triesLeft = RELEASE_TRIES; ; triesLeft -= 1) {
    const voters = (await client.json("GET", "/cluster/upgrade")).members.filter(({ voter }) => voter);
    if (new Set(voters.map(({ version }) => version)).size <= 1) return;
    const each = voters.map(({ id, name, version }) => `${printable(name ?? id)} runs ${printable(version)}`);
    if (triesLeft === 0)
      throw new CommandFailed(`Nothing was finalized, because the voters run different releases: ${each.join(", ")}`);
    await Bun.sleep(RELEASE_PAUSE_MS);
  }
}
