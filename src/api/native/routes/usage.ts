import {
  applicationNameFor,
  askServer,
  canForward,
  forwardedJsonOf,
  mergeRows,
  serverLabel,
  STATE_PARTS,
  statePartsOf,
  type ServerContext,
  type UsageRow,
} from "../../../app/index.ts";
import { parameter } from "../../http/index.ts";
import { ACL_ADMIN, CLUSTER_READ } from "../permissions.ts";
import type { Query } from "../query.ts";
import type { Call } from "../route.ts";
import type { Router } from "../router.ts";
import { array, choice, integer, model, nullable, object, string } from "../schemas/schema.ts";

const PATH = "/cluster/usage";
const ROWS = { default: 100, max: 1000 };
const TIMEOUT_MS = 2000;

const APPLICATION_USAGE = model("ApplicationUsage", "what one application or host uses", {
  name: string("its policies, roles and identities, or its auth method and subject; without ACLs, the host"),
  kind: choice(["application", "host"], "`host`: the requests of one host that have no known token"),
  requests_per_second: { type: "number", description: "in the last 15 to 20 seconds, as are the other rates" },
  sent_bytes_per_second: integer("the bodies of responses"),
  written_bytes_per_second: integer("the bodies of accepted writes"),
  requests: integer("in the last day"),
  rejected: integer("the requests of the last day that were denied, exceeded a limit, or failed at the server"),
  added_bytes: integer("the growth of the state by its writes in the last day; negative: it has deleted more"),
  watches: integer("its blocking queries and watches that wait now"),
  route: nullable(string("the method and route of most of its recent requests")),
  host: nullable(string("the address, or the client agent, of most of them")),
  accessor_id: nullable(string("the token of most of them; null without `acl:admin`")),
});

const CLUSTER_USAGE = model("ClusterUsage", "who uses what, on all servers", {
  state: object("the replicated state", {
    bytes: integer("its size"),
    bytes_max: integer("`limits.max_state_bytes`"),
    parts: array(
      object("one kind of data", { kind: choice(STATE_PARTS, "what it is"), bytes: integer("its size") }),
      "what it consists of, largest first",
    ),
  }),
  applications: array(APPLICATION_USAGE, "the busiest first"),
  missing: array(
    object("a server", {
      server: string("its name for messages"),
      reason: choice(["unreachable", "rejected"], "why it has sent no counts"),
    }),
    "the servers whose requests and watches are not included",
  ),
});

export function usageRoute(router: Router): void {
  router.get(PATH, usage, {
    needs: CLUSTER_READ,
    summary: "Reports what each application uses; subjects of logins and accessor IDs need acl:admin",
    query: [
      parameter("limit", "integer", `the number of applications, up to ${ROWS.max} (default: ${ROWS.default})`),
      parameter("own", "boolean", "only this server's counts"),
    ],
    responses: { 200: CLUSTER_USAGE },
  });
}

async function usage(context: ServerContext, call: Call<typeof CLUSTER_USAGE>, query: Query): Promise<Response> {
  const limit = query.integer("limit", { min: 1, max: ROWS.max }) ?? ROWS.default;
  // An application that is spread over the servers may be far down on each.
  const path = `${PATH}?own&limit=${Math.max(limit, ROWS.default)}`;
  const others = query.flag("own") || !canForward(context, call) ? [] : await askOthers(context, call, path);
  const isAdmin = ACL_ADMIN().every((need) => call.caller.may(need));
  const { capacity } = context.insight.usage;
  const named = context.insight.usage.rows().map(([application, row]) =>
    Object.assign({}, row, {
      name: applicationNameFor(application, call.caller),
      accessor_id: isAdmin ? row.accessor_id : null,
    }),
  );
  // Applications whose names are hidden become one row.
  const own = mergeRows(named, capacity, (a, b) => a + b);
  // Every server counts the same growth, but one that has restarted knows only a part of it.
  const all = mergeRows([...own, ...others.flatMap(({ rows }) => rows)], capacity, Math.max);
  const { fsm } = context.replica;
  return call.respond.json({
    state: { bytes: fsm.stateBytes(), bytes_max: capacity.stateBytes, parts: statePartsOf(fsm) },
    applications: all
      .filter(({ requests, added_bytes: added, watches }) => requests > 0 || added !== 0 || watches > 0)
      .slice(0, limit)
      .map(rounded),
    missing: others.flatMap(({ server, reason }) => (reason === undefined ? [] : [{ server, reason }])),
  });
}

interface Report {
  readonly server: string;
  readonly rows: readonly UsageRow[];
  /** Why it has no rows. */
  readonly reason?: "unreachable" | "rejected";
}

async function askOthers(context: ServerContext, call: Call, path: string): Promise<readonly Report[]> {
  const { core, self } = context.replica.status();
  const reports = [...core.membership.members]
    .filter(([key]) => key !== self)
    .map(async ([key, { id }]): Promise<Report> => {
      const server = serverLabel(core.membership, id);
      const response = await askServer(context, call, { server: key, path, timeoutMs: TIMEOUT_MS });
      if (response === undefined) return { server, rows: [], reason: "unreachable" };
      const rows = response.status === 200 ? forwardedJsonOf(response)?.["applications"] : undefined;
      // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- the response of this very route
      if (Array.isArray(rows)) return { server, rows: rows as readonly UsageRow[] };
      return { server, rows: [], reason: "rejected" };
    });
  return Promise.all(reports);
}

function rounded(row: UsageRow): UsageRow {
  return {
    ...row,
    requests_per_second: Math.round(row.requests_per_second * 100) / 100,
    sent_bytes_per_second: Math.round(row.sent_bytes_per_second),
    written_bytes_per_second: Math.round(row.written_bytes_per_second),
  };
}
