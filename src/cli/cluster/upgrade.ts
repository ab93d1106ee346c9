import { Client } from "../agent-api/client.ts";
import type { ParsedArgs } from "../command.ts";
import { printResult, table, text } from "../terminal/output.ts";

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
  const body = await new Client(args).json("POST", "/cluster/upgrade/finalize");
  return printResult(args, body, {
    note: `${body.message}: cluster version ${body.cluster_version}`,
  });
}
