import { createHash } from "node:crypto";
import { until } from "../until.ts";
import { parse } from "./answers.ts";
import { hasHistory, hasTtlResults, jwtsOf, type Release } from "./releases.ts";
import { contains, shown } from "./shapes.ts";

const LONG = 60;

interface Agent {
  readonly url: string;
  readonly token?: string;
  /** With HTTPS. */
  readonly ca?: string;
  /** It has an `etcd.port`, so its port for HTTP serves etcd's API too. */
  readonly hasEtcd?: boolean;
}

export function readerOf({ url, token, ca }: Agent, expected = [200]) {
  const headers = token === undefined ? {} : { authorization: `Bearer ${token}` };
  return async (path: string, body?: object) => {
    const read = async () => {
      const answer = await fetch(`${url}${path}`, {
        headers,
        tls: { ca },
        ...(body && { method: "POST", body: JSON.stringify(body) }),
      });
      return { status: answer.status, text: await answer.text() };
    };
    // There may be no leader for a moment.
    const { status, text } = await until(`${path} is read`, read, {
      is: (answer) => ![500, 503, 504].includes(answer.status),
    });
    if (!expected.includes(status)) throw new Error(`${path}: ${status} ${text.slice(0, 200)}`);
    return parse(text);
  };
}

/** All data of a node, as clients see it, by names such as `key "a"`. */
export async function storedAt(agent: Agent, release: Release): Promise<Record<string, any>> {
  const { token } = agent;
  const get = readerOf(agent);
  const all: Record<string, any> = {};
  for (let after: string | undefined = ""; after !== undefined;) {
    const page = await get(`/kv/?limit=100&consistent${after === "" ? "" : `&after=${encodeURIComponent(after)}`}`);
    for (const entry of page.entries) all[`key ${JSON.stringify(entry.key)}`] = shortened(entry);
    after = page.next;
  }
  for (const { name } of (await get("/services/?consistent")).services) {
    for (const instance of (await get(`/services/${encodeURIComponent(name)}`)).instances) {
      all[`instance ${name} ${instance.id}`] = settled(instance);
    }
  }
  for (const session of (await get("/sessions")).sessions) all[`session ${session.id}`] = session;
  if (token !== undefined) {
    for (const one of (await get("/acl/tokens")).tokens) all[`token ${one.accessor_id}`] = one;
    for (const policy of (await get("/acl/policies")).policies) all[`policy ${policy.name}`] = policy;
  }
  if (release.hasConsulApi)
    Object.assign(all, await seenByConsul(get), token === undefined ? {} : await rightsOfConsul(get));
  if (hasHistory(release) && 'key "dropped/hot"' in all) Object.assign(all, await droppedIn(agent, all));
  else if (hasHistory(release)) Object.assign(all, await historyIn(get, all), await erasedIn(get, all, agent));
  if (release.recordedOn !== undefined) Object.assign(all, await leasesAndMachines(get, all));
  if ("policy of-roles" in all) Object.assign(all, await loginsIn(get, release), await rightsOfSecrets(agent, all));
  if ('key "overwritten/000"' in all)
    Object.assign(all, await queriesAndLinks(get, all), agent.hasEtcd ? await versionsAndOwners(agent, all) : {});
  if ('key "versioned/early"' in all) Object.assign(all, await versionsAndTags(get));
  if ('key "passwords/root"' in all) Object.assign(all, await etcdUsersIn(agent, all));
  if (hasHistory(release)) Object.assign(all, await searchesIn(get, all));
  const { index: _, ...membership } = await get("/cluster/config");
  return { ...all, membership, autopilot: await get("/cluster/autopilot") };
}

/** What a client agent knows from its own data directory. */
export async function storedAtClientAgent(url: string, token: string) {
  const get = readerOf({ url, token });
  const services = Object.entries(await get("/v1/agent/services")).map(([id, one]) => [`own service ${id}`, one]);
  const checks = Object.entries(await get("/v1/agent/checks")).map(([id, one]) => [`own check ${id}`, one]);
  return Object.fromEntries([...services, ...checks]);
}

/** Three keys mark the start of the recorded changes, a mistake among them, and their end. */
async function historyIn(get, keys) {
  const [since, mistake, end] = ["begin", "mistake", "end"].map(
    (name) => keys[`key "released/past/${name}"`].modify_index,
  );
  const all = {
    "history before the mistake": await get(`/kv/?prefix=released/past/&at=${mistake}`),
    "history of what differs": await get(`/changes?differences&prefix=released/past/&since=${mistake}&until=${end}`),
  };
  for (const key of ["released/past/port", "released/past/host"])
    all[`history of ${key}`] = await get(`/kv/${key}?versions`);
  for (const change of (await get(`/changes?kind=all&since=${since}&until=${end}`)).changes)
    all[`history at ${change.modify_index}: ${change.of} ${change.name} ${change.kind}`] = change;
  return all;
}

/** Erased values must stay away, in the versions of a key and at a point in time. */
async function erasedIn(get, keys, { url, token }) {
  const headers = token === undefined ? {} : { authorization: `Bearer ${token}` };
  const all = {};
  for (const { key, create_index: created } of Object.values<any>(keys)) {
    if (key?.startsWith("released/erased/") !== true) continue;
    const { versions } = await get(`/kv/${key}?versions`);
    const { status } = await fetch(`${url}/kv/${key}?at=${created}`, { headers });
    all[`history of ${key}`] = { versions, values: versions.map(({ value }) => value ?? null), status };
  }
  return all;
}

/** A dropped value must be reported as dropped, never as empty. `dropped/mark/NAME` holds the index of a version. */
async function droppedIn(agent: Agent, keys) {
  const get = readerOf(agent);
  const all = {};
  for (const name of ["calm", "hot", "bulk/0"]) {
    const key = `dropped/${name}`;
    const at = keys[`key "dropped/mark/${name}"`].value;
    const { versions, older_dropped } = await get(`/kv/${key}?versions&limit=100`);
    const { entries } = await get(`/kv/?prefix=${key}&at=${at}`);
    const revert = await fetch(`${agent.url}/kv/?prefix=${key}&revert=${at}&dry_run`, { method: "PUT" });
    const range = await readerOf(agent, [200, 400])("/v3/kv/range", { key: btoa(key), revision: at });
    all[`history of ${key}`] = {
      older_dropped,
      versions: versions
        .map((one) => `${one.modify_index} ${one.kind} ${one.value?.length ?? (one.dropped ? "dropped" : "none")}`)
        .join(),
      listed: entries.map(({ value, erased, dropped }) => ({ bytes: value?.length, erased, dropped })),
      status: (await fetch(`${agent.url}/kv/${key}?at=${at}`)).status,
      skipped: (await revert.json()).skipped,
      etcd: range.message,
    };
  }
  return all;
}

async function leasesAndMachines(get, keys) {
  const all = {};
  const expiring = "released/for-a-year";
  if (`key "${expiring}"` in keys)
    all[`lease of ${expiring}`] = { hasEnd: "expires" in (await get(`/kv/${expiring}`)) };
  const { kvs = [] } = await get("/v3/kv/range", { key: btoa("released/etcd/"), range_end: btoa("released/etcd0") });
  for (const one of kvs) all[`etcd key ${atob(one.key)}`] = one;
  for (const { ID } of (await get("/v3/lease/leases", {})).leases ?? []) {
    const lease = await get("/v3/lease/timetolive", { ID, keys: true });
    all[`etcd lease ${ID}`] = { ...lease, keys: lease.keys?.toSorted() };
  }
  for (const one of (await get("/machines")).machines)
    all[`machine ${one.name}`] = { ...one, services: one.services.toSorted() };
  return all;
}

async function seenByConsul(get) {
  const all = {};
  for (const node of await get("/v1/catalog/nodes")) all[`v1 node ${node.Node}`] = node;
  const isServer = (name: string) => "consul-version" in (all[`v1 node ${name}`]?.Meta ?? {});
  for (const check of await get("/v1/health/state/any")) {
    if (check.CheckID !== "serfHealth" || !isServer(check.Node)) all[`v1 check ${check.Node} ${check.CheckID}`] = check;
  }
  for (const name of Object.keys(await get("/v1/catalog/services")).filter((one) => one !== "consul")) {
    for (const { Node, Service } of await get(`/v1/health/service/${encodeURIComponent(name)}`)) {
      all[`v1 instance ${Node.Node} ${Service.ID}`] = Service;
    }
  }
  for (const session of await get("/v1/session/list")) all[`v1 session ${session.ID}`] = session;
  for (const event of await get("/v1/event/list")) all[`v1 event ${event.ID}`] = event;
  for (const entry of await get("/v1/kv/?recurse")) {
    if (entry.LockIndex > 0 || entry.Session) all[`v1 lock ${JSON.stringify(entry.Key)}`] = entry;
  }
  return all;
}

async function rightsOfConsul(get) {
  const all = {};
  for (const { AccessorID: id } of await get("/v1/acl/tokens"))
    all[`v1 token ${id}`] = await get(`/v1/acl/token/${id}`);
  for (const { ID: id, Name: name } of await get("/v1/acl/policies")) {
    if (!/^(?:global-management|builtin\/)/.test(name)) all[`v1 policy ${name}`] = await get(`/v1/acl/policy/${id}`);
  }
  return all;
}

/** Roles, auth methods and binding rules in both APIs, and what a login would get. */
async function loginsIn(get, release: Release) {
  const all = {};
  for (const [kind, shownBy, foundBy] of [
    ["role", "name", "id"],
    ["auth-method", "name", "name"],
    ["binding-rule", "id", "id"],
  ]) {
    for (const one of (await get(`/acl/${kind}s`))[`${kind.replace("-", "_")}s`]) {
      const name = `${kind.replace("-", " ")} ${one[shownBy]}`;
      all[name] = one;
      all[`v1 ${name}`] = await get(`/v1/acl/${kind}/${one[foundBy]}`);
    }
  }
  const login = { auth_method: "jobs-early", bearer_token: jwtsOf(release).jwt };
  return { ...all, "a login": await get("/acl/login/dry-run", login) };
}

/** The keys below `tokens/` hold secrets of tokens with roles and of logins, some of them revoked. */
async function rightsOfSecrets(agent: Agent, keys) {
  const all = {};
  for (const { key, value: token } of Object.values<any>(keys)) {
    if (key?.startsWith("tokens/") !== true) continue;
    const get = readerOf({ ...agent, token }, [200, 401]);
    const mayWrite = async (name: string) =>
      (await get(`/acl/explain?permission=kv:write&name=${name}`)).allowed ?? "no token";
    all[`rights of ${key}`] = {
      writes: await Promise.all(["shop/a", "shop/private/a", "apps/billing/a", "other"].map(mayWrite)),
    };
  }
  return all;
}

/** The keys below `queries/` hold names that a prepared query serves. */
async function queriesAndLinks(get, keys) {
  const all = {};
  for (const { RaftIndex, ...query } of await get("/v1/query"))
    all[`${query.Session ? "session " : ""}query ${query.ID}`] = { ...query, ...RaftIndex };
  for (const { key, value: name } of Object.values<any>(keys)) {
    if (key?.startsWith("queries/") !== true) continue;
    const { Nodes } = await get(`/v1/query/${name}/execute`);
    all[`result of ${key}`] = { instances: Nodes.map(({ Service }) => Service.ID).toSorted() };
  }
  for (const link of (await get("/datacenters")).datacenters)
    all[`link ${link.name}`] = { ...link, addresses: link.addresses.toSorted() };
  return all;
}

/** How often keys were overwritten, and who owns which lease. The keys below `lessees/` hold the owners' secrets. */
async function versionsAndOwners(agent: Agent, keys) {
  const range = { key: btoa("overwritten/"), range_end: btoa("overwritten0"), keys_only: true };
  const { kvs } = await readerOf(agent)("/v3/kv/range", range);
  const all = { "etcd versions of overwritten/": { versions: kvs.map(({ version }) => version).join() } };
  for (const { key, value: token } of Object.values<any>(keys)) {
    if (key?.startsWith("lessees/") !== true) continue;
    const { leases = [] } = await readerOf({ ...agent, token })("/v3/lease/leases", {});
    all[`etcd leases of ${key}`] = { ids: leases.map(({ ID }) => ID).toSorted() };
  }
  return all;
}

/** What every restore must keep from 0.8.0 on: etcd's versions of keys, and autopilot's tags in Consul's API. */
async function versionsAndTags(get) {
  const { kvs } = await get("/v3/kv/range", { key: btoa("versioned/"), range_end: btoa("versioned0") });
  return {
    "versions of versioned/": { versions: kvs.map(({ version }) => version).join() },
    "v1 autopilot": await get("/v1/operator/autopilot/configuration"),
  };
}

/** etcd's users and roles. The key `passwords/NAME` holds the password of one. */
async function etcdUsersIn(agent: Agent, keys) {
  const call = async (path: string, body = {}) => readerOf(agent)(`/v3/auth/${path}`, body);
  const logIn = async (name: string, password: string) =>
    (await readerOf({ ...agent, token: undefined }, [200, 400])("/v3/auth/authenticate", { name, password })).token;
  const all = {};
  for (const role of (await call("role/list")).roles ?? [])
    all[`user role ${role}`] = { perm: (await call("role/get", { role })).perm ?? [] };
  for (const name of (await call("user/list")).users ?? [])
    all[`user ${name}`] = { roles: (await call("user/get", { name })).roles ?? [] };
  for (const { key, value } of Object.values<any>(keys)) {
    if (key?.startsWith("passwords/") !== true) continue;
    const name = key.slice("passwords/".length);
    const token = await logIn(name, value);
    const mayWrite = async (one: string) =>
      (await readerOf({ ...agent, token })(`/acl/explain?permission=kv:write&name=${one}`)).allowed;
    const writes = token === undefined ? [] : await Promise.all(["shop/a", "other", "third"].map(mayWrite));
    all[`password of ${name}`] = { logsIn: token !== undefined, writes };
  }
  return { ...all, "a wrong password": { logsIn: (await logIn("root", "wrong")) !== undefined } };
}

/** Searches that skip segments of the history by their summaries, and a lost quorum. `searched/N` holds a prefix. */
async function searchesIn(get, keys) {
  const indexOf = (key: string) => keys[`key "${key}"`]?.modify_index;
  const all = {};
  for (const { key, value } of Object.values<any>(keys)) {
    if (!/^searched\/\d/.test(key ?? "")) continue;
    const prefix = encodeURIComponent(value);
    const range = `since=${keys['key "searched/end"'].value}&until=${indexOf("searched/end")}`;
    const { changes } = await get(`/changes?prefix=${prefix}&${range}`);
    const { entries } = await get(`/kv/?prefix=${prefix}&at=${indexOf("released/past/end")}`);
    all[`history below ${value}`] = {
      changes: changes.map((one) => `${one.modify_index} ${one.name} ${one.kind}`).join(),
      // oxlint-disable-next-line unicorn/no-thenable -- The recording has this name.
      then: entries.map((one) => `${one.key}=${one.value}`).join(),
    };
  }
  if (indexOf("quorum/after") === undefined) return all;
  const outages = await get(`/changes?outages&since=${indexOf("quorum/before")}&until=${indexOf("quorum/after")}`);
  // A busy machine may lose the quorum again.
  const oldest = outages.no_leader.slice(-1);
  const servers = outages.servers.filter(({ from }) => from <= oldest[0]?.to).map(({ server }) => server);
  return {
    ...all,
    "history of the lost quorum": { no_leader: oldest, servers: [...new Set<string>(servers)].toSorted() },
  };
}

/** Replaces long values by their length and the beginning of their hash. */
function shortened(entry) {
  const long = ["value", "value_base64"].filter((field) => entry[field]?.length > LONG);
  const hashOf = (text: string) => createHash("sha256").update(text).digest("hex").slice(0, 16);
  return {
    ...entry,
    // A TTL starts again with each leader.
    ...(entry.expires === undefined ? {} : { expires: "some time" }),
    ...Object.fromEntries(long.map((field) => [field, `${entry[field].length} ${hashOf(entry[field])}`])),
  };
}

/** Leaves out the results of running checks. */
function settled(instance) {
  const isRun = ({ tcp, http }) => tcp !== undefined || http !== undefined;
  if (!instance.checks.some(isRun)) return instance;
  const { status: _, modify_index: __, checks, ...lasting } = instance;
  const definition = ({ status: ___, output: ____, ...check }) => check;
  return { ...lasting, checks: checks.map((check) => (isRun(check) ? definition(check) : check)) };
}

/** A recorded state without what has expired since. */
export function withoutExpired(release: Release, was: Record<string, any>) {
  const rows = Object.entries(was).filter(([name]) => !name.startsWith("history ") || hasHistory(release));
  const left = Object.fromEntries(rows);
  return "v1 node app-1" in was && !hasTtlResults(release) ? withoutTtlResults(left, "app-1") : left;
}

/** At its start, a client agent reports its expired TTL checks to the servers. */
function withoutTtlResults(was: Record<string, any>, node: string) {
  const ttlChecks = Object.values(was).filter(({ Node, Type }) => Node === node && Type === "ttl");
  const left = structuredClone(was);
  for (const { CheckID, Name, ServiceName, ServiceID } of ttlChecks) {
    for (const field of ["Status", "Output"]) delete left[`v1 check ${node} ${CheckID}`][field];
    const instance = left[`instance ${ServiceName} ${ServiceID}`];
    if (instance === undefined) continue;
    for (const field of ["status", "modify_index"]) delete instance[field];
    const own = instance.checks.find(({ id, name }) => name === Name || id.endsWith(`:${CheckID}`));
    for (const field of ["status", "output"]) delete own[field];
  }
  return left;
}

export function storedDifferences(recorded: Record<string, any>, is: Record<string, any>) {
  // The first leader raises the cluster version.
  const was = {
    ...recorded,
    ...(recorded.membership && { membership: { ...recorded.membership, cluster_version: 8 } }),
  };
  const changed = Object.entries(was).filter(([name, value]) => {
    return !contains(is[name], name.startsWith("instance ") ? settled(value) : value);
  });
  return [
    ...changed.map(([name, value]) => `${name}: was ${shown(value)}, is ${shown(is[name])}`),
    ...Object.keys(is).flatMap((name) => (name in was ? [] : [`${name}: was not there`])),
  ];
}

/** Sessions with their locks, events, servers and the history stay with the cluster that a backup came from. */
const LEFT_BEHIND =
  /^(?:history|lease|etcd) |^session|^membership|gone-with-session|v1-lock-2|^v1 (?:session|lock|event|node) |^v1 check \S+ serfHealth/;
const GIVEN_ANEW = new Set([
  "create_index",
  "modify_index",
  "lock_index",
  "session",
  "ephemeral",
  "CreateIndex",
  "ModifyIndex",
]);

/** What a cluster lacks of the state whose backup it restored. */
export function restoredDifferences(was: Record<string, any>, is: Record<string, any>) {
  const wanted = Object.entries(was)
    .filter(([name]) => !LEFT_BEHIND.test(name))
    .map(([name, value]) => [
      name,
      Object.fromEntries(Object.entries(value).filter(([field]) => !GIVEN_ANEW.has(field))),
    ]);
  return storedDifferences(Object.fromEntries(wanted), is).filter((line) => !line.endsWith("was not there"));
}
