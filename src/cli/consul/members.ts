import type { Pattern } from "../../app/index.ts";
import type { ConsulClient } from "../index.ts";
import { UsageError } from "../index.ts";
import { rejected, string, boolean, type Command } from "./declaration.ts";
import { columns, out } from "./output.ts";
import { apiCommand } from "./api-command.ts";
import type { Args } from "./args.ts";

export const MEMBER_COMMANDS: readonly Command[] = [
  apiCommand({
    name: "members",
    summary: "Lists the servers and client agents",
    flags: {
      detailed: boolean("with all tags"),
      wan: boolean("appends the datacenter to each name"),
      status: string("a regular expression: only members whose status matches, such as alive or failed"),
      filter: string("a filter expression"),
      segment: rejected(string("only members of this segment"), "Konsul has no network segments"),
    },
    run: members,
  }),
];

interface Member {
  readonly Name: string;
  readonly Addr: string;
  readonly Port: number;
  readonly Status: number;
  readonly Tags: Readonly<Record<string, string>>;
}

const STATUSES = ["none", "alive", "leaving", "left", "failed"];
/** The exit code if no member matches. */
const NO_MATCH = 2;

async function members(client: ConsulClient, args: Args): Promise<number> {
  const wanted = await statusPattern(args.one("status") ?? "");
  const filter = args.one("filter") ?? "";
  const query = { ...(args.has("wan") ? { wan: "1" } : {}), ...(filter === "" ? {} : { filter }) };
  const isDetailed = args.has("detailed");
  const all = await client.json<readonly Member[]>("agent/members", { query });
  const status = ({ Status }: Member): string => STATUSES[Status] ?? "none";
  const rows = all.filter((one) => wanted.matches(status(one))).toSorted((a, b) => (a.Name < b.Name ? -1 : 1));
  if (rows.length === 0) return NO_MATCH;
  const head = ["Node", "Address", "Status"];
  const begin = (one: Member): readonly string[] => [
    one.Name,
    `${one.Addr.includes(":") ? `[${one.Addr}]` : one.Addr}:${one.Port}`,
    status(one),
  ];
  const tags = ({ Tags }: Member): string =>
    Object.entries(Tags)
      .map((pair) => pair.join("="))
      .toSorted()
      .join(",");
  const end = ({ Tags }: Member): readonly unknown[] => [
    Tags["role"] === "node" ? "client" : "server",
    Tags["build"]?.split(":")[0],
    "2",
    Tags["dc"],
    "default",
    "<all>",
  ];
  out(
    isDetailed
      ? columns(
          [...head, "Tags"],
          rows.map((one) => [...begin(one), tags(one)]),
        )
      : columns(
          [...head, "Type", "Build", "Protocol", "DC", "Partition", "Segment"],
          rows.map((one) => [...begin(one), ...end(one)]),
        ),
  );
  return 0;
}

/** @throws UsageError */
async function statusPattern(written: string): Promise<Pattern> {
  const { Pattern: Expression } = await import("../../app/index.ts");
  try {
    return new Expression(written);
  } catch (cause) {
    if (!(cause instanceof SyntaxError)) throw cause;
    throw new UsageError(`Failed to compile status regexp: ${cause.message}`);
  }
}
