// Every route that writes, by what a full cluster does with it.
import { addLoginMethod } from "../login-method.ts";

/** Sends a request with all permissions while there is room, and returns the body of its successful response. */
type Send = (request: string, body?: unknown) => Promise<any>;

export interface Deletion {
  readonly request: string;
  readonly body?: unknown;
  readonly token?: string;
  /** The path of a read whose response has `mark` before the request, and not afterwards. */
  readonly shownBy: string;
  /** Default: the name that the case was given. */
  readonly mark?: string;
}

/** Creates something with this name, and says how to delete it. */
type Case = (send: Send, name: string) => Promise<Deletion>;
type Request = readonly [request: string, body?: unknown];

const KEYS = "/kv/?keys&prefix=case";
const SEMAPHORE_FLAGS = "16210313421097356768";
const at = ([request, body]: Request, shownBy: string, more = {}): Deletion => ({ request, body, shownBy, ...more });

/** A case about a key. `request` gets its name and modify index. */
const ofKey =
  (request: (name: string, index: number) => Request): Case =>
  async (send, name) =>
    at(request(name, (await send(`PUT /kv/${name}`, "1")).modify_index), KEYS);

const ofKeyTxn: Case = async (send) => {
  await send("PUT /kv/txn", "its value");
  return at(["DELETE /kv/txn"], "/kv/txn", { mark: "its value" });
};

const ofLock =
  (request: (name: string, session: string) => Request): Case =>
  async (send, name) => {
    const { id } = await send("POST /sessions", { ttl: "1h" });
    await send(`PUT /kv/${name}?acquire=${id}`, "1");
    return at(request(name, id), `/kv/${name}`, { mark: id });
  };

const ofSemaphore: Case = async (send, name) => {
  await send(`PUT /v1/kv/${name}?flags=${SEMAPHORE_FLAGS}`, { Limit: 2, Holders: { first: true, second: true } });
  const [{ ModifyIndex }] = await send(`GET /v1/kv/${name}?consistent`);
  const request = `PUT /v1/kv/${name}?flags=${SEMAPHORE_FLAGS}&cas=${ModifyIndex}`;
  return at([request, { Limit: 2, Holders: { first: true } }], `/kv/${name}`, { mark: "second" });
};

const ofRevert =
  (request: (name: string, to: number) => Request): Case =>
  async (send, name) => {
    const { modify_index: index } = await send(`PUT /kv/${name}`, "1");
    return at(request(name, index - 1), KEYS);
  };

const ofErasure: Case = async (send, name) => {
  const { modify_index: index } = await send(`PUT /kv/${name}`, "a leaked secret");
  await send(`PUT /kv/${name}`, "1");
  return at([`DELETE /kv/${name}?history`], `/kv/${name}?at=${index}`, { mark: "a leaked secret" });
};

const ofLease =
  (request: (name: string, lease: string, revision: string) => Request): Case =>
  async (send, name) => {
    const { ID } = await send("POST /v3/lease/grant", { TTL: 3600 });
    const { header } = await send("POST /v3/kv/put", { key: btoa(name), lease: ID });
    return at(request(name, ID, header.revision), KEYS);
  };

const ofService =
  (request: (name: string) => Request): Case =>
  async (send, name) => {
    await send("PUT /v1/agent/service/register", { Name: name, Port: 1, Check: { CheckID: `${name}-ttl`, TTL: "1h" } });
    return at(request(name), "/v1/health/state/any", { mark: `${name}-ttl` });
  };

const ofInstance: Case = async (send, name) => {
  await send("PUT /register", { name, address: "10.0.0.1", port: 1 });
  return at([`DELETE /deregister/${name}`], "/v1/catalog/services");
};

const ofMaintenance =
  (path: (name: string) => string): Case =>
  async (send, name) => {
    await send("PUT /register", { name, id: name, address: "10.0.0.1", port: 1 });
    await send(`PUT ${path(name)}enable=true&reason=${name}-repair`);
    return at([`PUT ${path(name)}enable=false`], "/v1/health/state/any", { mark: `${name}-repair` });
  };

const ofNode =
  (request: (name: string) => Request): Case =>
  async (send, name) => {
    const rows = { Service: { Service: name }, Check: { CheckID: `${name}-up`, Name: "up", ServiceID: name } };
    await send("PUT /v1/catalog/register", { Node: name, Address: "10.0.0.2", ...rows });
    return at(request(name), "/v1/health/state/any", { mark: `${name}-up` });
  };

/** A case about an object of Consul's API, which `path` deletes by its name or ID. */
const ofAcl =
  (kind: string, list: string, path: (name: string, id: string) => string): Case =>
  async (send, name) => {
    const made = await send(`PUT /v1/acl/${kind}`, kind === "token" ? { Description: name } : { Name: name });
    return at([`DELETE ${path(name, made.ID ?? made.AccessorID)}`], `/v1/acl/${list}`);
  };

const ofQuery: Case = async (send, name) => {
  const { ID } = await send("POST /v1/query", { Name: name, Service: { Service: "web" } });
  return at([`DELETE /v1/query/${ID}`], "/v1/query");
};

/** Takes one of two grants from a token. */
const ofGrant =
  (request: (accessor: string, kept: string) => Request): Case =>
  async (send, name) => {
    for (const role of [name, "kept"]) await send(`PUT /acl/roles/${role}`, {});
    const { AccessorID } = await send("PUT /v1/acl/token", { Roles: [{ Name: name }, { Name: "kept" }] });
    return at(request(AccessorID, "kept"), `/v1/acl/token/${AccessorID}`);
  };

const ofLogin =
  (deletion: (made: Record<"method" | "rule" | "accessor" | "token", string>) => Deletion): Case =>
  async (send) => {
    const { rule, login } = await addLoginMethod(send, { bind_type: "policy", bind_name: "global-management" });
    const { accessor_id: accessor, secret: token } = await send("POST /acl/login", login);
    return deletion({ method: login.auth_method, rule: rule.id, accessor, token });
  };
const ofMethod = (path: string) =>
  ofLogin(({ method }) => at([`DELETE ${path}/${method}`], "/acl/auth-methods", { mark: method }));
const ofRule = (path: string) =>
  ofLogin(({ rule }) => at([`DELETE ${path}/${rule}`], "/acl/binding-rules", { mark: rule }));
const ofLogout = (request: string) =>
  ofLogin(({ accessor, token }) => at([request], "/acl/tokens", { mark: accessor, token }));

const consulTxn = (...operations: object[]): Request => ["PUT /v1/txn", operations];
/** A case about an etcd user and its role, which have the same name. */
const ofUser =
  (request: string, shownBy: (name: string) => string, mark: (name: string) => string): Case =>
  async (send, name) => {
    for (const kind of ["user", "role"]) await send(`POST /v3/auth/${kind}/add`, { name });
    await send("POST /v3/auth/user/grant", { user: name, role: name });
    return at([request, { name, role: name }], shownBy(name), { mark: mark(name) });
  };

const etcdTxn = (txn: object): Request => ["POST /v3/kv/txn", txn];
const etcdDelete = (name: string) => ({ request_delete_range: { key: btoa(name), prev_kv: true } });
const etcdPut = (name: string) => ({ request_put: { key: btoa(`${name}/new`), value: btoa("1") } });
const isAt = (name: string, index: number) => [{ key: btoa(name), target: "MOD", mod_revision: index }];

/** The routes that can delete or free something, with each way in which they do. */
export const DELETING: Readonly<Record<string, readonly Case[]>> = {
  "DELETE /kv/:key": [
    ofKey((name) => [`DELETE /kv/${name}`]),
    ofKey((name, index) => [`DELETE /kv/${name}?cas=${index}`]),
    ofKey((name) => [`DELETE /kv/${name}?recurse&limit=10`]),
    ofErasure,
  ],
  "DELETE /kv": [ofKey((name) => [`DELETE /kv?key=${name}`]), ofKey((name) => [`DELETE /kv?key=${name}&recurse`])],
  "DELETE /kv/txn": [ofKeyTxn],
  "PUT /kv/:key": [
    ofLock((name, id) => [`PUT /kv/${name}?release=${id}`, "2"]),
    ofLock((name, id) => [`PUT /kv/${name}?release=${id}&preserve=all`]),
    ofRevert((name, to) => [`PUT /kv/${name}?revert=${to}`]),
  ],
  "PUT /kv/": [ofRevert((name, to) => [`PUT /kv/?prefix=${name}&revert=${to}`])],
  "POST /kv/txn": [
    ofKey((key) => ["POST /kv/txn", { operations: [{ op: "delete", key }] }]),
    ofKey((key, index) => [
      "POST /kv/txn",
      {
        operations: [
          { op: "check-index", key, index },
          { op: "get", key },
          { op: "delete", key },
        ],
      },
    ]),
  ],
  "DELETE /sessions/:id": [ofLock((_, id) => [`DELETE /sessions/${id}`])],
  "DELETE /deregister/:name": [ofInstance],
  "PUT /services/:name/maintenance": [ofMaintenance((name) => `/services/${name}/maintenance?id=${name}&`)],
  "PUT /acl/tokens/:id": [ofGrant((id, kept) => [`PUT /acl/tokens/${id}`, { roles: [kept] }])],
  "DELETE /acl/tokens/:id": [ofAcl("token", "tokens", (_, id) => `/acl/tokens/${id}`)],
  "DELETE /acl/policies/:name": [ofAcl("policy", "policies", (name) => `/acl/policies/${name}`)],
  "DELETE /acl/roles/:name": [ofAcl("role", "roles", (name) => `/acl/roles/${name}`)],
  "DELETE /acl/auth-methods/:name": [ofMethod("/acl/auth-methods")],
  "DELETE /acl/binding-rules/:id": [ofRule("/acl/binding-rules")],
  "POST /acl/logout": [ofLogout("POST /acl/logout")],

  "DELETE /v1/kv/{key}": [
    ofKey((name) => [`DELETE /v1/kv/${name}`]),
    ofKey((name, index) => [`DELETE /v1/kv/${name}?cas=${index}`]),
    ofKey((name) => [`DELETE /v1/kv/${name}?recurse`]),
  ],
  "PUT /v1/kv/{key}": [ofLock((name, id) => [`PUT /v1/kv/${name}?release=${id}`]), ofSemaphore],
  "PUT /v1/txn": [
    ofKey((Key, Index) => consulTxn({ KV: { Verb: "get", Key } }, { KV: { Verb: "delete-cas", Key, Index } })),
    ofKey((Key) => consulTxn({ KV: { Verb: "delete-tree", Key } })),
    ofLock((Key, Session) => consulTxn({ KV: { Verb: "unlock", Key, Session } })),
    ofNode((Node) => consulTxn({ Node: { Verb: "delete", Node: { Node } } })),
    ofNode((Node) => consulTxn({ Service: { Verb: "delete", Node, Service: { ID: Node } } })),
    ofNode((Node) => consulTxn({ Check: { Verb: "delete", Check: { Node, CheckID: `${Node}-up` } } })),
  ],
  "PUT /v1/session/destroy/{id}": [ofLock((_, id) => [`PUT /v1/session/destroy/${id}`])],
  "DELETE /v1/query/{id}": [ofQuery],
  "PUT /v1/catalog/deregister": [
    ofNode((Node) => ["PUT /v1/catalog/deregister", { Node }]),
    ofNode((Node) => ["PUT /v1/catalog/deregister", { Node, ServiceID: Node }]),
    ofNode((Node) => ["PUT /v1/catalog/deregister", { Node, CheckID: `${Node}-up` }]),
  ],
  "PUT /v1/agent/service/deregister/{id}": [ofService((name) => [`PUT /v1/agent/service/deregister/${name}`])],
  "PUT /v1/agent/check/deregister/{id}": [ofService((name) => [`PUT /v1/agent/check/deregister/${name}-ttl`])],
  "PUT /v1/agent/service/maintenance/{id}": [ofMaintenance((name) => `/v1/agent/service/maintenance/${name}?`)],
  "PUT /v1/agent/maintenance": [ofMaintenance(() => "/v1/agent/maintenance?")],
  "PUT /v1/acl/token/{accessor}": [ofGrant((id, Name) => [`PUT /v1/acl/token/${id}`, { Roles: [{ Name }] }])],
  "DELETE /v1/acl/token/{accessor}": [ofAcl("token", "tokens", (_, id) => `/v1/acl/token/${id}`)],
  "DELETE /v1/acl/policy/{id}": [ofAcl("policy", "policies", (_, id) => `/v1/acl/policy/${id}`)],
  "DELETE /v1/acl/role/{id}": [ofAcl("role", "roles", (_, id) => `/v1/acl/role/${id}`)],
  "DELETE /v1/acl/auth-method/{name}": [ofMethod("/v1/acl/auth-method")],
  "DELETE /v1/acl/binding-rule/{id}": [ofRule("/v1/acl/binding-rule")],
  "POST /v1/acl/logout": [ofLogout("POST /v1/acl/logout")],

  "POST /v3/kv/deleterange": [ofKey((name) => ["POST /v3/kv/deleterange", etcdDelete(name).request_delete_range])],
  "POST /v3/kv/txn": [
    ofKey((name, index) =>
      etcdTxn({
        compare: isAt(name, index),
        success: [etcdDelete(name)],
        failure: [{ request_range: { key: btoa(name) } }],
      }),
    ),
    ofKey((name) => etcdTxn({ success: [{ request_txn: { success: [etcdDelete(name)] } }] })),
    ofKey((name, index) =>
      etcdTxn({ compare: isAt(name, index), success: [etcdDelete(name)], failure: [etcdPut(name)] }),
    ),
    ofKey((name) =>
      etcdTxn({
        success: [{ request_txn: { compare: isAt(name, 0), success: [etcdPut(name)], failure: [etcdDelete(name)] } }],
      }),
    ),
  ],
  "POST /v3/auth/user/delete": [
    ofUser(
      "POST /v3/auth/user/delete",
      () => "/acl/tokens",
      (name) => `etcd user ${name}`,
    ),
  ],
  "POST /v3/auth/user/revoke": [
    ofUser(
      "POST /v3/auth/user/revoke",
      (name) => `/v1/acl/token/etcd-${name}`,
      (name) => `"Name":"etcd-${name}"`,
    ),
  ],
  "POST /v3/auth/role/delete": [
    ofUser(
      "POST /v3/auth/role/delete",
      () => "/acl/roles",
      (name) => `etcd role ${name}`,
    ),
  ],
  "POST /v3/lease/revoke": [ofLease((_, ID) => ["POST /v3/lease/revoke", { ID }])],
  "POST /v3/kv/lease/revoke": [ofLease((_, ID) => ["POST /v3/kv/lease/revoke", { ID }])],
  "POST /v3/lock/unlock": [ofLease((name) => ["POST /v3/lock/unlock", { key: btoa(name) }])],
  "POST /v3/election/resign": [
    ofLease((name, lease, rev) => [
      "POST /v3/election/resign",
      { leader: { name: btoa("case"), key: btoa(name), lease, rev } },
    ]),
  ],
};

const linesOf = (text: string) => text.trim().split(/\s*[;\n]\s*/);

/** They remove a member or all keys, which can be done only once. */
export const REMOVING = linesOf(`
  DELETE /cluster/leave/:id; DELETE /v1/operator/raft/peer; POST /leave; PUT /v1/agent/leave
  DELETE /machines/:name; PUT /v1/agent/force-leave/{node}; DELETE /kv/; DELETE /datacenters/:name
`);

/** They delete nothing, or only as another path to the handler of one above. */
export const OTHERS = linesOf(`
  PUT /kv; PUT /kv/txn; PUT /register; POST /sessions; PUT /snapshot; POST /backup/skip-restore
  POST /snapshot/saved
  POST /cluster/snapshot; POST /cluster/promote/:id; POST /cluster/demote/:id; POST /cluster/accept-size
  POST /cluster/transfer; POST /cluster/join; PUT /cluster/autopilot; POST /cluster/upgrade/finalize
  POST /cluster/advance-index; POST /acl/bootstrap; POST /acl/tokens; PUT /acl/policies/:name; PUT /acl/roles/:name
  PUT /acl/auth-methods/:name; POST /acl/binding-rules; PUT /acl/binding-rules/:id; POST /acl/login
  POST /acl/oidc/callback; POST /acl/oidc/device/token; POST /datacenters; POST /datacenters/:name/invitation; POST /link
  PUT /v1/session/create; PUT /v1/catalog/register; PUT /v1/catalog/copy; PUT /v1/agent/service/register
  PUT /v1/agent/check/register; PUT /v1/agent/join/{address}; PUT /v1/agent/reload; PUT /v1/agent/token/{kind}
  POST /v1/operator/raft/transfer-leader; PUT /v1/operator/autopilot/configuration; PUT /v1/snapshot
  PUT /v1/event/fire/{name}; PUT /v1/coordinate/update; PUT /v1/acl/bootstrap; PUT /v1/acl/token
  PUT /v1/acl/token/{accessor}/clone; PUT /v1/acl/policy; PUT /v1/acl/policy/{id}; PUT /v1/acl/role
  PUT /v1/acl/role/{id}; PUT /v1/acl/auth-method; PUT /v1/acl/auth-method/{name}; PUT /v1/acl/binding-rule
  PUT /v1/acl/binding-rule/{id}; POST /v1/acl/login; POST /v1/acl/oidc/callback
  POST /v1/query; PUT /v1/query/{id}
  POST /v3/kv/copy; POST /v3/auth/user/add; POST /v3/auth/user/changepw; POST /v3/auth/user/grant
  POST /v3/auth/role/add; POST /v3/auth/role/grant; POST /v3/auth/role/revoke
  POST /v3/kv/put; POST /v3/kv/compaction; POST /v3/lease/grant; POST /v3/lock/lock; POST /v3/election/campaign
  POST /v3/election/proclaim
`);
