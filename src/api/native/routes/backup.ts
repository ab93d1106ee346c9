import {
  ApiError,
  autopilotFields,
  badRequest,
  compareBackup,
  ConsulAccess,
  damagedBackupError,
  forwardsWrites,
  hashSecret,
  integer,
  object,
  readFailure,
  recordBackup,
  restore,
  skipRestore,
  takeBackup,
  toRestoreError,
  writeFailure,
  type BackupComparison,
  type Caller,
  type Context,
  type ServerContext,
  type ValueOf,
} from "../../../app/index.ts";
import { ByteWriter } from "../../../base/index.ts";
import { isNamedQuery, parentClusterOf, queryRowFormat, type QueryRow } from "../../../fsm/index.ts";
import { parameter } from "../../http/index.ts";
import { readFields } from "../bodies/body.ts";
import { BACKUP_REQUEST, jsonBody } from "../bodies/request-schemas.ts";
import { BACKUP_STATUS_PATH, backupView, ownBackupView } from "../insight/backup-view.ts";
import { queryNames } from "../insight/query-names.ts";
import { BACKUP, CLUSTER_READ, RESTORE } from "../permissions.ts";
import type { Query } from "../query.ts";
import { WRITE_FAILURES, type Call } from "../route.ts";
import type { Router } from "../router.ts";
import { BACKUP_RECORDED, BACKUP_STATUS, RESTORE_PREVIEW, RESTORE_SKIPPED, RESTORED } from "../schemas/backup.ts";
import { anyOf } from "../schemas/schema.ts";

/** Of each kind in a dry run. The rest is only counted. */
const NAMES_MAX = 100;

type Preview = ValueOf<typeof RESTORE_PREVIEW>;
type NameList = Preview["affected_services"];

/** With the value `false`, a backup counts only once its client has reported it. Earlier releases ignore the header. */
const RECORD_HEADER = "x-konsul-record";

const SAVED_BACKUP_BODY = object(
  {
    index: integer(42, { description: "the index of the backup's state" }),
    size_bytes: integer(4096, { description: "the size of the file" }),
  },
  { required: ["index", "size_bytes"] },
);

export function backupRoutes(router: Router): void {
  router
    .get("/snapshot", saveBackup, {
      needs: BACKUP,
      skipsDetour: ["stale"],
      takesLong: true,
      query: [parameter("stale", "boolean", "backs up this server's local state, which also works without a leader")],
      summary: "Streams a backup of the entire state",
      responses: { 200: { description: "the backup", content: BACKUP_REQUEST.content } },
    })
    .post("/snapshot/saved", reportBackup, {
      needs: BACKUP,
      summary: "Records a backup that was taken with `X-Konsul-Record: false`",
      body: jsonBody(SAVED_BACKUP_BODY),
      responses: { 200: BACKUP_RECORDED, ...WRITE_FAILURES },
    })
    .put("/snapshot", restoreBackup, {
      isServedBeforeRestore: true,
      needs: RESTORE,
      takesLong: true,
      query: [parameter("check", "boolean", "only verifies the backup, and reports what a restore would change")],
      summary: "Replaces the entire state with a backup",
      body: BACKUP_REQUEST,
      responses: {
        200: anyOf([RESTORED, RESTORE_PREVIEW], "the result"),
        400: "the backup is corrupt, and nothing was changed",
        ...WRITE_FAILURES,
      },
    })
    .post("/backup/skip-restore", startEmpty, {
      needs: RESTORE,
      isServedBeforeRestore: true,
      summary: "Starts a new cluster empty, instead of waiting for its backup",
      responses: { 200: RESTORE_SKIPPED, ...WRITE_FAILURES, 409: "the cluster does not wait for a backup" },
    })
    .get(BACKUP_STATUS_PATH, backupStatus, {
      needs: CLUSTER_READ,
      query: [parameter("own", "boolean", "only this server's local view")],
      summary: "Reports the status of continuous backup",
      responses: { 200: BACKUP_STATUS },
    });
}

async function backupStatus(context: ServerContext, call: Call<typeof BACKUP_STATUS>, query: Query): Promise<Response> {
  return call.respond.json(query.flag("own") ? ownBackupView(context) : await backupView(context, call));
}

/** A point-in-time copy of the state. Without `stale`, it contains every write that was acknowledged before. */
async function saveBackup(context: ServerContext, { caller, request, respond }: Call, query: Query): Promise<Response> {
  const record = request.headers.get(RECORD_HEADER) ?? "true";
  if (record !== "true" && record !== "false") throw badRequest("X-Konsul-Record", "must be true or false");
  const failure = await context.replica.prepareRead({ isConsistent: !query.flag("stale"), staleMsMax: Infinity });
  if (failure?.kind === "no-leader")
    throw new ApiError(
      "no_leader",
      "There is no leader, so a backup could miss the latest writes: use --stale (?stale) to take it anyway",
    );
  if (failure !== undefined) throw readFailure(failure);
  const { stream } = takeBackup(context, caller, { isRecorded: record === "true" });
  return respond.bytes(stream, { type: "application/vnd.konsul.backup" });
}

async function reportBackup(
  context: ServerContext,
  { caller, request, respond }: Call<typeof BACKUP_RECORDED>,
): Promise<Response> {
  const { index, size_bytes: sizeBytes } = await readFields(request, SAVED_BACKUP_BODY, 1024);
  caller.confirm();
  const outcome = await recordBackup(context, caller, { index, sizeBytes });
  if (outcome.kind !== "done") throw writeFailure(outcome);
  return respond.json({ message: "Recorded" });
}

async function restoreBackup(
  context: ServerContext,
  call: Call<typeof RESTORED | typeof RESTORE_PREVIEW>,
  query: Query,
): Promise<Response> {
  if (query.flag("check")) return checkBackup(context, call);
  const { request, caller, respond } = call;
  const { replica } = context;
  const forwards = forwardsWrites(context, call);
  if (replica.status().core.role !== "leader" && !forwards) {
    throw writeFailure({ kind: "refused", refusal: replica.notLeaderRefusal() });
  }
  const queryFields = queryComparison(context, caller);
  const { modifyIndex, keys, services, leftOut, withoutSecret } = await restore(context, call, request.body);
  const { acl } = replica.fsm;
  return respond.json({
    message: "Restored",
    modify_index: modifyIndex,
    keys,
    services,
    left_out: leftOut,
    tokens: acl.tokenCount,
    policies: acl.policies().length,
    token_stays: caller.isOff || caller.identity !== undefined,
    ...secretFields(withoutSecret),
    ...queryFields([...replica.fsm.queries.list()]),
  });
}

async function startEmpty(context: Context, { respond }: Call<typeof RESTORE_SKIPPED>): Promise<Response> {
  return respond.json({ message: "The cluster starts empty", modify_index: await skipRestore(context) });
}

/** Runs on any server, which compares the backup with its local state. */
async function checkBackup(
  context: ServerContext,
  { caller, request, respond }: Call<typeof RESTORE_PREVIEW>,
): Promise<Response> {
  if (request.body === null) throw damagedBackupError("there is no body");
  try {
    const { header, withoutSecret, leftOut, effects, ...compared } = await compareBackup(context, request.body);
    caller.confirm();
    const { takenAt, stateIndex, clusterId, version } = header;
    const origin = { taken_at: takenAt, index: stateIndex, cluster_id: clusterId, version };
    return respond.json({
      ...origin,
      ...compared,
      left_out: leftOut,
      token_stays: caller.secret === undefined || effects.secretHashes.has(hashSecret(caller.secret)),
      ...secretFields(withoutSecret),
      foreign: clusterId !== context.clusterId && clusterId !== parentClusterOf(context.replica.fsm),
      ...effectFields(effects, caller),
      ...changeFields(context, effects),
      ...queryComparison(context, caller)(effects.queries),
    });
  } catch (cause) {
    throw toRestoreError(cause);
  }
}

/** Compares the prepared queries of this moment with later ones, by the present permissions: a restore replaces both. */
function queryComparison(
  context: Context,
  caller: Caller,
): (after: readonly QueryRow[]) => Pick<Preview, "lost_queries" | "revived_queries"> {
  const before = [...context.replica.fsm.queries.list()];
  const permissions = new ConsulAccess(context, caller).permissions();
  const onlyIn = (
    these: readonly QueryRow[],
    others: readonly QueryRow[],
    keyOf: (row: QueryRow) => string,
  ): NameList => {
    const known = new Set(others.map(keyOf));
    const found = these.filter((row) => !known.has(keyOf(row)));
    return { count: found.length, names: queryNames(found, permissions).slice(0, NAMES_MAX) };
  };
  return (after) =>
    before.length + after.length === 0
      ? {}
      : {
          lost_queries: onlyIn(before, after, (row) => (isNamedQuery(row) ? row.name.toLowerCase() : row.id)),
          revived_queries: onlyIn(after, before, definitionOf),
        };
}

/** Equal for queries that do the same. */
function definitionOf(row: QueryRow): string {
  const writer = new ByteWriter();
  queryRowFormat.write(writer, { ...row, createIndex: 0, modifyIndex: 0 });
  return Buffer.from(writer.finish()).toString("base64");
}

/** Names of the current state need the permission to read them. All are counted. */
function effectFields(
  effects: BackupComparison["effects"],
  caller: Caller,
): Pick<Preview, "revived_tokens" | "lost_tokens" | "affected_services" | "repeatable_jobs"> {
  const readable = (resource: "kv" | "service", all: readonly string[]): readonly string[] =>
    all.filter((exact) => caller.may({ resource, capability: "read", scope: { exact } })).slice(0, NAMES_MAX);
  const { revivedTokens, lostTokens, services, lastRuns } = effects;
  return {
    revived_tokens: tokenList(revivedTokens),
    lost_tokens: tokenList(lostTokens),
    affected_services: { count: services.length, names: readable("service", services) },
    repeatable_jobs: {
      count: lastRuns.length,
      names: readable("kv", lastRuns).map((key) => key.slice(0, key.lastIndexOf("/"))),
    },
  };
}

/** A restore needs `acl:admin` and `cluster:admin`, so its caller may read all of these names. */
function changeFields(
  { autopilot }: ServerContext,
  effects: BackupComparison["effects"],
): Pick<Preview, Extract<keyof Preview, `changed_${string}`>> {
  const { policies, roles, tokens, authMethods, bindingRules } = effects.changedAcls;
  const present = autopilotFields(autopilot.settings());
  const restored = autopilotFields(autopilot.settings(effects.autopilot));
  const settings = Object.keys(present).filter((name) => present[name] !== restored[name]);
  return {
    changed_policies: nameList(policies),
    changed_roles: nameList(roles),
    changed_tokens: nameList(tokens),
    changed_auth_methods: nameList(authMethods),
    changed_binding_rules: nameList(bindingRules),
    changed_autopilot: nameList(settings),
  };
}

function secretFields(withoutSecret: BackupComparison["withoutSecret"]): Pick<Preview, "tokens_without_secret"> {
  return withoutSecret.length === 0 ? {} : { tokens_without_secret: tokenList(withoutSecret) };
}

function nameList(all: readonly string[]): NameList {
  return { count: all.length, names: all.slice(0, NAMES_MAX) };
}

function tokenList(all: BackupComparison["withoutSecret"]): Preview["lost_tokens"] {
  const tokens = all.slice(0, NAMES_MAX).map(({ accessor, description }) => ({ accessor_id: accessor, description }));
  return { count: all.length, tokens };
}
