import { utf8 } from "../../base/index.ts";
import type { AclQueries } from "../acl/acl-queries.ts";
import type { KonsulFsm } from "../konsul-fsm.ts";
import type { KvQueries } from "../kv/kv-queries.ts";
import type { InstanceRow } from "../registry/instance-row.ts";
import type { LeaseQueries } from "../leases/lease-table.ts";
import { registryScope } from "../registry/marks.ts";
import { pairOfView } from "../kv/kv-view.ts";
import type { RegistryQueries } from "../registry/registry-queries.ts";
import type { ServiceQueries } from "../services/service-queries.ts";
import type { SessionQueries } from "../sessions/session-queries.ts";
import { INDEX_OFFSET, LAST_RESTORE, RESTORED_AT } from "../settings/settings-row.ts";

/** One question for each member that reads. The compiler asks for another one when a new member comes. */
type Questions<Queries, Left extends keyof Queries = never> = {
  readonly [Name in Exclude<keyof Queries, Left>]: (queries: Queries) => unknown;
};

type Answers = Readonly<Record<string, unknown>>;

const LIMIT = 10_000;
const ALL = utf8("");
/** Also one that is never there: it has an index, too. */
const ABSENT = "none";

/** A moment reads as the others do. */
const KEYS: Questions<KvQueries, "moment" | "pages" | "hasChangedSince" | "range" | "keys" | "entries"> = {
  get: (kv) => [...kv.names({ prefix: ALL })].map((key) => kv.get(key)),
  valueBytesOf: (kv) => [...kv.names({ prefix: ALL })].map((key) => kv.valueBytesOf(key)),
  pairs: (kv) => [...kv.pairs({ prefix: ALL })],
  names: (kv) => [...kv.names({ prefix: ALL })],
  view: (kv) => Array.from(kv.names({ prefix: ALL }), (key) => kv.view(key)?.modifyIndex),
  views: (kv) => Array.from(kv.views({ prefix: ALL, limit: 3 }), pairOfView),
  createIndexes: (kv) => [...kv.createIndexes({})],
  bytesIn: (kv) => kv.bytesIn({}),
  countIn: (kv) => kv.countIn({}),
  count: (kv) => kv.count(ALL, LIMIT),
  indexOf: (kv) => ["k/0", "k/1", "k/2", "k/3", ABSENT].map((key) => kv.indexOf(utf8(key))),
  indexUnder: (kv) => ["", "k/", "k/1", ABSENT].map((prefix) => resultOf(kv.indexUnder(utf8(prefix), 1))),
};

const SERVICES: Questions<ServiceQueries> = {
  get: (services) => Array.from(services.list(), ({ name, id }) => services.get(name, id)),
  count: (services) => services.count,
  list: (services) => [...services.list()],
};

const REGISTRY: Questions<RegistryQueries, "onChange" | "moment" | "caches" | "checkCollisionOf"> = {
  rows: (registry) => [...registry.rows.all()],
  isConverted: (registry) => registry.isConverted,
  node: (registry) => namesOf(registry).map((name) => registry.node(name.toUpperCase())),
  nodeWithId: (registry) => registry.nodes().map(({ id }) => registry.nodeWithId(id)),
  nodes: (registry) => registry.nodes(),
  nodeNames: (registry) => registry.nodeNames(),
  formerServers: (registry) => registry.formerServers(),
  nodesAt: (registry) => registry.nodes().map(({ address }) => registry.nodesAt(address)),
  instance: (registry) => placedOf(registry).map(({ service, instance }) => registry.instance(service, instance)),
  instanceOn: (registry) => placedOf(registry).map(({ node, id }) => registry.instanceOn(node, id)),
  instancesOn: (registry) => namesOf(registry).map((name) => registry.instancesOn(name)),
  copiesFrom: (registry) => namesOf(registry).map((name) => registry.copiesFrom(name)),
  instancesOf: (registry) => registry.serviceNames().map((name) => registry.instancesOf(name)),
  instancesAt: (registry) => placedOf(registry).map(({ address }) => registry.instancesAt(address)),
  serviceNames: (registry) => registry.serviceNames(),
  serviceNamesLike: (registry) => registry.serviceNames().map((name) => registry.serviceNamesLike(name)),
  checkOn: (registry) => [...registry.moment().checks()].map(({ check }) => registry.checkOn(check.node, check.id)),
  checksOn: (registry) => namesOf(registry).map((name) => registry.checksOn(name)),
  criticalOfNodes: (registry) => registry.criticalOfNodes(),
  checksWith: (registry) => [registry.checksWith("warning"), registry.checksWith("critical")],
  checksBehind: (registry) => registry.checksBehind(undefined, LIMIT),
  indexOf: (registry) => [
    ...[registryScope.services, registryScope.everything, registryScope.nodes].map((scope) => registry.indexOf(scope)),
    ...[...registry.serviceNames(), ABSENT].flatMap((name) => [
      registry.indexOf(registryScope.service(name)),
      registry.indexOf(registryScope.serviceHealth(name)),
    ]),
    ...[...namesOf(registry), ABSENT].flatMap((name) => [
      registry.indexOf(registryScope.node(name)),
      registry.indexOf(registryScope.nodeHealth(name)),
    ]),
  ],
};

const SESSIONS: Questions<SessionQueries, "onChange" | "moment"> = {
  get: (sessions) =>
    sessions
      .list()
      .toArray()
      .map(({ id }) => sessions.get(id)),
  list: (sessions) => sessions.list().toArray(),
  on: (sessions) => ["n1", "n2"].map((node) => sessions.on(node)),
  keysOf: (sessions) =>
    sessions
      .list()
      .toArray()
      .map(({ id }) => sessions.keysOf(id)),
  isFull: (sessions) => Array.from(sessions.list(), ({ id }) => sessions.isFull(id, utf8(ABSENT))),
  count: (sessions) => sessions.count,
};

/** `version` and `revokedIndex` follow from the changes that this process saw. */
const ACCESS: Questions<AclQueries, "onChange" | "moment" | "version" | "revokedIndex"> = {
  changedIndex: (acl) => acl.isIndexKept && acl.changedIndex,
  isIndexKept: (acl) => acl.isIndexKept,
  bootstrapIndex: (acl) => acl.bootstrapIndex,
  identify: (acl) => acl.tokens().map(([, { secretHash }]) => acl.identify(secretHash)),
  identityOf: (acl) => acl.tokens().map(([accessor]) => acl.identityOf(accessor)),
  rowsFor: (acl) => acl.tokens().map(([accessor]) => acl.rowsFor(accessor)),
  rowsWithout: (acl) => acl.tokens().map(([accessor]) => acl.rowsWithout(accessor)),
  anonymous: (acl) => acl.anonymous(),
  policy: (acl) => acl.policies().map(([name]) => acl.policy(name)),
  policies: (acl) => acl.policies(),
  token: (acl) => acl.tokens().map(([accessor]) => acl.token(accessor)),
  tokens: (acl) => acl.tokens(),
  policyNames: (acl) => [...acl.policyNames()],
  tokenCount: (acl) => acl.tokenCount,
  hasDatacenters: (acl) => acl.hasDatacenters,
  detail: (acl) => [
    ...acl.policies().map(([name]) => acl.detail("policy", name)),
    ...acl.tokens().map(([accessor]) => acl.detail("token", accessor)),
  ],
  links: (acl) => acl.tokens().map(([accessor]) => acl.links(accessor)),
  role: (acl) => acl.roles().map(([id]) => acl.role(id)),
  roles: (acl) => acl.roles(),
  roleNamed: (acl) => acl.roles().map(([, { name }]) => acl.roleNamed(name)),
  authMethod: (acl) => acl.authMethods().map(([name]) => acl.authMethod(name)),
  authMethods: (acl) => acl.authMethods(),
  bindingRule: (acl) => acl.bindingRules().map(([id]) => acl.bindingRule(id)),
  bindingRules: (acl) => acl.authMethods().map(([name]) => acl.bindingRules(name)),
  methodRevision: (acl) => acl.authMethods().map(([name]) => acl.methodRevision(name)),
  loginCount: (acl) => acl.authMethods().map(([name]) => acl.loginCount(name)),
  orphans: (acl) => [...acl.orphans()].toSorted(),
  loginsByNode: (acl) => [...acl.loginsByNode()].flatMap(([node, all]) => [...all].map((one) => node + one)).toSorted(),
  loginsOfNodeId: (acl) =>
    acl.tokens().map(([accessor]) => [...acl.loginsOfNodeId(acl.links(accessor).login?.nodeId ?? "")].toSorted()),
  rulesOf: (acl) => acl.rulesOf(acl.policies().map(([name]) => name)),
  expiredBefore: (acl) => acl.expiredBefore(Number.MAX_SAFE_INTEGER),
};

const LEASES: Questions<LeaseQueries, "onChange"> = {
  count: (leases) => leases.count,
  keyCountOf: (leases) => Array.from(leases.list(), ({ id }) => leases.keyCountOf(id)),
  list: (leases) => leases.list().toArray(),
  get: (leases) =>
    leases
      .list()
      .toArray()
      .map(({ id }) => leases.get(id)),
  keysOf: (leases) =>
    leases
      .list()
      .toArray()
      .map(({ id }) => leases.keysOf(id)),
};

type Commands =
  | "apply"
  | "skipTo"
  | "takeRows"
  | "follow"
  | "restoreStart"
  | "restorePart"
  | "restoreEnd"
  | "restoreSteps"
  | "onRestored"
  | "onGrowth"
  | "freezeForBackup"
  | "cancelBackups";

/** These need an idempotency key, and a state does not list its keys. The state hash covers their rows. */
type ByOnceKey = "hasResultOf" | "writeIndexOf";

/** The change feed and the steps of a replay are of what this process saw. */
const STATE: Questions<
  KonsulFsm,
  Commands | ByOnceKey | "freeze" | "changes" | "replaySteps" | "hasChangedSince" | "logIndexOf" | "readOnlyTxn"
> = {
  appliedIndex: (fsm) => fsm.appliedIndex,
  stateIndex: (fsm) => fsm.stateIndex,
  appliedTime: (fsm) => fsm.appliedTime,
  dateOf: (fsm) => fsm.dateOf(0),
  stateHash: (fsm) => fsm.stateHash(),
  stateBytes: (fsm) => fsm.stateBytes(),
  stagedBytes: (fsm) => fsm.stagedBytes(),
  tableSizes: (fsm) => fsm.tableSizes().map(({ name, sizeBytes }) => [name, sizeBytes]),
  keyCount: (fsm) => fsm.keyCount(),
  restoreProgress: (fsm) => fsm.restoreProgress(),
  kv: ({ kv }) => ask(KEYS, kv),
  services: ({ services }) => ask(SERVICES, services),
  // At cluster version 1 these tables are no replicated ones.
  registry: ({ registry }) => registry.isConverted && ask(REGISTRY, registry),
  sessions: ({ sessions }) => ask(SESSIONS, sessions),
  leases: ({ leases }) => ask(LEASES, leases),
  acl: ({ acl }) => ask(ACCESS, acl),
  datacenters: ({ datacenters }) => datacenters.list(),
  events: ({ events }) => events.list(),
  queries: ({ queries }) => [[...queries.list()], ["a", "AB", "abc", "b"].map((name) => queries.resolve(name))],
  settings: (fsm) => fsm.settings("autopilot"),
  settingsRow: (fsm) => [INDEX_OFFSET, LAST_RESTORE, RESTORED_AT].map((name) => fsm.settingsRow(name)),
  erasures: (fsm) => fsm.erasures(),
  indexUnder: (fsm) => resultOf(fsm.indexUnder(ALL)),
  keysChangedAt: (fsm) => fsm.keysChangedAt,
  // That of access control is asked for above.
  indexOf: (fsm) => (["sessions", "events", "queries"] as const).map((all) => fsm.indexOf({ all })),
};

/** All that a state answers, by the names of the questions. */
export function answersOf(fsm: KonsulFsm): Answers {
  return ask(STATE, fsm);
}

function ask<Queries>(questions: Readonly<Record<string, (queries: Queries) => unknown>>, queries: Queries): Answers {
  return Object.fromEntries(Object.entries(questions).map(([name, question]) => [name, question(queries)]));
}

function namesOf(registry: RegistryQueries): readonly string[] {
  return registry.nodes().map(({ name }) => name);
}

function placedOf(registry: RegistryQueries): readonly InstanceRow[] {
  return Array.from(registry.moment().instances(), ({ instance }) => instance);
}

function resultOf<Result>(steps: Generator<undefined, Result>): Result {
  for (;;) {
    const { done, value } = steps.next();
    if (done === true) return value;
  }
}
