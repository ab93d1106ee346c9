import {
  askServer,
  backupStatusFields,
  canForward,
  forwardedJsonOf,
  isUnreachable,
  serverLabel,
  provenByAll,
  type ServerContext,
} from "../../../app/index.ts";
import { parseMemberKey } from "../../../base/index.ts";
import type { BackupStatus } from "../../../client/api-types.ts";
import type { Call } from "../route.ts";

type Problems = BackupStatus["problems"];

export const BACKUP_STATUS_PATH = "/backup/status";
/** For views that the web UI requests every second. */
export const BACKUP_CACHE_MS = 2000;
const TIMEOUT_MS = 500;

export function ownBackupView({ backup, replica }: ServerContext): BackupStatus {
  const fields = backupStatusFields(backup?.status(), parseMemberKey(replica.status().self).id);
  return backup === undefined ? fields : { ...fields, state_index: replica.fsm.stateIndex };
}

/**
 * The leader's status, with the problems of all reachable servers: any of them may be the next leader. The server that
 * got the request collects them, as a leader that waited for a slow server would itself seem unresponsive. What the
 * others report is at most `ageMsMax` old. The caller must have `cluster:read`.
 */
export async function backupView(context: ServerContext, call: Call, ageMsMax = 0): Promise<BackupStatus> {
  const others = canForward(context, call)
    ? await context.insight.backupViews.get(ageMsMax, async () => otherViews(context, call))
    : [];
  const { self, core } = context.replica.status();
  const own = ownBackupView(context);
  const views = new Map([...others, [parseMemberKey(self).id, own]]);
  const leading = core.leader === undefined ? undefined : views.get(parseMemberKey(core.leader).id);
  const view = leading ?? own;
  const labelOf = (id: string): string => serverLabel(core.membership, id);
  const problems = [
    ...[...views.values()].flatMap((one) => one.problems),
    ...differences(views, view.url, labelOf),
    ...readOnlyAmongWriters(views, labelOf),
  ];
  if (leading === undefined || leading.state === "standby") return { ...view, problems, partial: true };
  // A leader without the setting uploads nothing, although the operator expects backups.
  if (view.state === "off") return { ...view, problems, ...(problems.length > 0 ? { state: "failing" } : {}) };
  const followers = [...views.values()].filter((other) => other !== view);
  // The leader's view may be cached, and older than a write that this server has applied.
  const newest = Math.max(view.state_index ?? 0, context.replica.fsm.stateIndex);
  return { ...view, problems, state_index: newest, ...provenByAll(view, followers) };
}

/** By server ID. A server that does not respond in time is left out. */
async function otherViews(context: ServerContext, call: Call): Promise<readonly (readonly [string, BackupStatus])[]> {
  const status = context.replica.status();
  const others = [...status.core.membership.members].filter(
    ([key]) => key !== status.self && !isUnreachable(context, status, key),
  );
  const views = others.map(async ([server, { id }]) => {
    const path = `${BACKUP_STATUS_PATH}?own`;
    const response = await askServer(context, call, { server, path, timeoutMs: TIMEOUT_MS });
    const view = response?.status === 200 ? forwardedJsonOf<BackupStatus>(response) : undefined;
    return view === undefined ? [] : [[id, view] as const];
  });
  return (await Promise.all(views)).flat();
}

function differences(
  views: ReadonlyMap<string, BackupStatus>,
  leaderUrl: string | null,
  labelOf: (id: string) => string,
): Problems {
  const expected = leaderUrl ?? [...views.values()].find(({ url }) => url !== null)?.url;
  if (typeof expected !== "string") return [];
  return [...views]
    .filter(([, { url }]) => url !== expected)
    .map(([server, { url }]) => {
      const cause =
        typeof url === "string"
          ? `Server ${labelOf(server)} has backup.url ${url}, so backups go there while it is the leader`
          : `Server ${labelOf(server)} has no backup.url, so nothing is backed up while it is the leader`;
      return { kind: "configuration", server, message: `${cause}. Set ${expected} on all servers`, since: null };
    });
}

/** Either a copy can write to the store, or a cluster stops its backups at an election. */
function readOnlyAmongWriters(views: ReadonlyMap<string, BackupStatus>, labelOf: (id: string) => string): Problems {
  if ([...views.values()].every(({ state }) => state === "off")) return [];
  return [...views]
    .filter(([, view]) => view.read_only === true)
    .map(([server]) => {
      const message = `Server ${labelOf(server)} has backup.read_only, and others write to the store while they are the leader. Set it on all servers or on none`;
      return { kind: "configuration", server, message, since: null };
    });
}
