import { compareBytes, EMPTY_BYTES, keyText } from "../../base/index.ts";
import {
  isOnKey,
  prefixEnd,
  type Command,
  type EtcdOperation,
  type KonsulFsm,
  type RegistryDeregister,
  type RegistryRegister,
  type TxnOperation,
} from "../../fsm/index.ts";

/** The fields of an audit line that name what a request changes. */
export const SUBJECT_FIELDS = [
  "keys",
  "prefixes",
  "ranges",
  "services",
  "instances",
  "checks",
  "nodes",
  "sessions",
  "leases",
  "policies",
  "tokens",
  "roles",
  "auth_methods",
  "binding_rules",
  "events",
  "queries",
  "settings",
  "datacenters",
] as const;

export type SubjectField = (typeof SUBJECT_FIELDS)[number];

/** `isImplied`: the state names it, not the client, which may not be allowed to know it. */
export type Subject = readonly [field: SubjectField, name: string, isImplied?: true];

type State = Pick<KonsulFsm, "acl" | "leases" | "registry" | "sessions">;
type Describe<C> = (command: C, state: State) => readonly Subject[];

const ofKey = ({ key }: { readonly key: Uint8Array }): readonly Subject[] => [["keys", keyText(key)]];
const ofPrefix = (prefix: Uint8Array): readonly Subject[] => [["prefixes", keyText(prefix)]];
const ofSession = ({ id }: { readonly id: string }): readonly Subject[] => [["sessions", id]];
const ofPolicy = ({ name }: { readonly name: string }): readonly Subject[] => [["policies", name]];
const ofToken = ({ accessor }: { readonly accessor: string }): readonly Subject[] => [["tokens", accessor]];
const ofSetting = ({ name }: { readonly name: string }): readonly Subject[] => [["settings", name]];
const ofDatacenter = ({ name }: { readonly name: string }): readonly Subject[] => [["datacenters", name]];
/** For commands that concern the whole state, or that no request writes by itself. */
const nothing = (): readonly Subject[] => [];

/** Names only: never a value, a secret, or the hash of one. */
export const SUBJECTS: { readonly [Kind in Command["kind"]]: Describe<Extract<Command, { readonly kind: Kind }>> } = {
  "kv-set": ofKey,
  "kv-delete": ofKey,
  "kv-delete-prefix": ({ prefix }) => ofPrefix(prefix),
  "kv-txn": ({ operations }) => operations.filter(({ op }) => op === "set" || op === "delete").flatMap(ofKey),
  txn: ({ operations }, state) => operations.flatMap((one) => ofTxnOperation(one, state)),
  "etcd-copy": ({ copies }) => copies.flatMap((copy) => ofKey(copy)),
  "etcd-txn": ({ success, failure }) => [...success, ...failure].flatMap(ofEtcdOperation),
  "history-erase": ({ key, isPrefix }) => (isPrefix ? ofPrefix(key) : ofKey({ key })),
  "history-purge": ({ key, isPrefix }) => (isPrefix ? ofPrefix(key) : ofKey({ key })),
  "lease-put": ofKey,
  "lease-grant": ({ id }) => [["leases", id]],
  "lease-grant-owned": ({ id }) => [["leases", id]],
  "lease-revoke": ({ ids }, { leases }) => ids.flatMap((id) => [["leases", id], ...heldKeys(leases.keysOf(id))]),
  "lease-expire": ({ ids }) => ids.map((id) => ["leases", id]),
  "session-create": ofSession,
  "session-open": ofSession,
  "session-destroy": ({ id }, { sessions }) => [["sessions", id], ...heldKeys(sessions.keysOf(id))],
  "lock-acquire": ({ key, session }) => [...ofKey({ key }), ["sessions", session]],
  "lock-take": ({ key, session }) => [...ofKey({ key }), ["sessions", session]],
  "lock-return": ({ key, session }) => [...ofKey({ key }), ["sessions", session]],
  "lock-release": ({ key, session }) => [...ofKey({ key }), ["sessions", session]],
  "service-register": ofInstance,
  "service-register-checked": ofInstance,
  "service-deregister": ofInstance,
  "service-status": ({ updates }) => updates.flatMap(ofInstance),
  "service-checked": ({ updates }) => updates.flatMap(ofInstance),
  "registry-register": ofRegistration,
  "registry-deregister": ofDeregistration,
  "registry-report": ({ results }, state) => results.flatMap((one) => ofDeregistration(one, state)),
  "registry-rename": ({ from, to }) => [from, to].map((name) => ["nodes", name]),
  "registry-copy": ({ node, service }) => [["nodes", node], ...ofInstance({ name: service.service, id: service.id })],
  "registry-machine": ({ name }) => [["nodes", name]],
  "registry-convert": nothing,
  "acl-policy-set": ofPolicy,
  "acl-policy-write": ofPolicy,
  "acl-policy-delete": ofPolicy,
  "acl-policy-remove": ofPolicy,
  "acl-policy-rename": ({ name, to }) => [name, to].map((one) => ["policies", one]),
  "acl-token-create": ofToken,
  "acl-token-update": ofToken,
  "acl-token-write": ofToken,
  "acl-token-delete": ofToken,
  "acl-bootstrap": ofToken,
  "acl-token-roles": ofToken,
  "acl-tokens-sweep": ({ accessors }) => accessors.map((accessor) => ["tokens", accessor]),
  "acl-role-set": ({ name }) => [["roles", name]],
  "acl-role-delete": ({ id }, { acl }) => [["roles", acl.role(id)?.name ?? id]],
  "acl-method-set": ({ name }) => [["auth_methods", name]],
  "acl-method-delete": ({ name }) => [["auth_methods", name]],
  "acl-binding-set": ({ id, method }) => [
    ["binding_rules", id],
    ["auth_methods", method],
  ],
  "acl-binding-delete": ({ id }, { acl }) => {
    const method = acl.bindingRule(id)?.method;
    return [["binding_rules", id], ...(method === undefined ? [] : [["auth_methods", method] as const])];
  },
  "acl-login": ({ accessor, method }) => [
    ["tokens", accessor],
    ["auth_methods", method],
  ],
  "acl-index-keep": nothing,
  "access-edit": ({ changes }, state) => changes.flatMap((change) => subjectsOf(change, state)),
  "event-fire": ({ name }) => [["events", name]],
  "query-set": ({ query }) => [["queries", query.id]],
  "query-delete": ({ id }) => [["queries", id]],
  "settings-set": ofSetting,
  "settings-swap": ofSetting,
  "settings-advance-index": () => ofSetting({ name: "index" }),
  "datacenter-invite": ofDatacenter,
  "datacenter-link": ({ name, link }) => [...ofDatacenter({ name }), ...ofToken(link)],
  "datacenter-follow": ofDatacenter,
  "datacenter-unlink": ofDatacenter,
  "restore-begin": nothing,
  "restore-chunk": nothing,
  "restore-commit": nothing,
  "restore-abort": nothing,
  "restore-stage": nothing,
  "restore-stage-versioned": nothing,
  "restore-rows": nothing,
  "restore-leased-rows": nothing,
  "restore-finish": nothing,
  "restore-claims": nothing,
  "restore-switch": nothing,
  "restore-machines": nothing,
  once: nothing,
  "once-for": nothing,
  authored: nothing,
  "authored-as": nothing,
};

/** What a command changes if it succeeds. `state` is that before the command. */
export function subjectsOf(command: Command, state: State): readonly Subject[] {
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- the entry is that of the command's own kind
  return (SUBJECTS[command.kind] as Describe<Command>)(command, state);
}

function heldKeys(keys: readonly Uint8Array[]): readonly Subject[] {
  return keys.map((key) => ["keys", keyText(key), true]);
}

function ofInstance({ name, id }: { readonly name: string; readonly id?: string }): readonly Subject[] {
  return [["services", name], ...(id === undefined ? [] : [["instances", id] as const])];
}

function ofTxnOperation(operation: TxnOperation, state: State): readonly Subject[] {
  if (/^(?:get|check)/.test(operation.verb)) return [];
  if (isOnKey(operation)) return operation.verb === "delete-tree" ? ofPrefix(operation.key) : ofKey(operation);
  const { registration } = operation;
  return registration === undefined ? ofDeregistration(operation, state) : ofRegistration(registration, state);
}

function ofEtcdOperation(operation: EtcdOperation): readonly Subject[] {
  if (operation.kind === "read") return [];
  if (operation.kind === "put") return ofKey(operation.put);
  if (operation.kind === "txn") return [...operation.txn.success, ...operation.txn.failure].flatMap(ofEtcdOperation);
  const { from, to } = operation.deletion;
  const endsAt = (end: Uint8Array | undefined): boolean =>
    to !== undefined && end !== undefined && compareBytes(to, end) === 0;
  if (endsAt(Uint8Array.of(...from, 0))) return ofKey({ key: from });
  if (endsAt(prefixEnd(from))) return ofPrefix(from);
  return [["ranges", `[${keyText(from)}, ${keyText(to ?? EMPTY_BYTES)})`]];
}

function ofRegistration({ node, service, checks }: Omit<RegistryRegister, "kind">, state: State): readonly Subject[] {
  return [
    ["nodes", node.name],
    ...(service === undefined ? [] : ofInstance({ name: service.service, id: service.id })),
    ...checks.flatMap(({ id, serviceId }): readonly Subject[] => [
      ["checks", id],
      ...(serviceId === service?.id ? [] : ofPlaced(node.name, serviceId, state)),
    ]),
  ];
}

/** An instance, a check, or a node with all of its services. */
function ofDeregistration(
  { node, serviceId, checkId }: Pick<RegistryDeregister, "node" | "serviceId" | "checkId">,
  state: State,
): readonly Subject[] {
  const { registry } = state;
  if (serviceId !== undefined) return [["nodes", node], ...ofPlaced(node, serviceId, state)];
  if (checkId === undefined)
    return [
      ["nodes", node],
      ...registry.instancesOn(node).map(({ instance }) => ["services", instance.service, true] as const),
    ];
  return [
    ["nodes", node],
    ["checks", checkId],
    ...ofPlaced(node, registry.checkOn(node, checkId)?.serviceId ?? "", state),
  ];
}

/** The service of an instance that is named by its id on a node. */
function ofPlaced(node: string, id: string, { registry }: State): readonly Subject[] {
  if (id === "") return [];
  const name = registry.instanceOn(node, id)?.instance.service;
  return name === undefined ? [["instances", id]] : ofInstance({ name, id });
}
