import type { Command } from "../commands.ts";
import type { EtcdBranches } from "../etcd/etcd-txn-command.ts";
import { isOnKey } from "../txn/txn-command.ts";

type Keys = readonly Uint8Array[];
type CommandOfKind<Kind> = Extract<Command, { readonly kind: Kind }>;
type KeysByKind = { readonly [Kind in Command["kind"]]?: (command: CommandOfKind<Kind>) => Keys };

type DomainWithoutKeys =
  | "access"
  | "acl"
  | "datacenter"
  | "event"
  | "history"
  | "query"
  | "registry"
  | "service"
  | "settings";
/** The commands that need no entry. A restore is judged by its rows, and a wrapped command before it is wrapped. */
type ExemptKind = `${DomainWithoutKeys | "restore"}-${string}` | "once" | "once-for" | "authored" | "authored-as";

const NONE: Keys = [];
const CREATING_VERBS: ReadonlySet<string> = new Set(["set", "cas", "lock"]);

const none = (): Keys => NONE;
const ownKey = ({ key }: { readonly key: Uint8Array }): Keys => [key];

const WRITTEN_KEYS: KeysByKind = {
  "kv-set": ownKey,
  "kv-delete": none,
  "kv-delete-prefix": none,
  "kv-txn": ({ operations }) => operations.filter(({ op }) => op === "set").map(({ key }) => key),
  txn: ({ operations }) =>
    operations.flatMap((one) => (isOnKey(one) && CREATING_VERBS.has(one.verb) ? [one.key] : NONE)),
  "etcd-txn": (txn) => putKeys(txn, []),
  "etcd-copy": ({ copies }) => copies.map(({ key }) => key),

  "session-create": none,
  "session-open": none,
  "session-destroy": none,
  "lock-acquire": ownKey,
  "lock-take": ownKey,
  // A release changes only a key that exists.
  "lock-release": none,
  "lock-return": none,

  "lease-grant": none,
  "lease-grant-owned": none,
  "lease-put": ownKey,
  "lease-revoke": none,
  "lease-expire": none,
} satisfies Required<Omit<KeysByKind, ExemptKind>>;

/** The keys that a command may create. */
export function writtenKeys<Kind extends Command["kind"]>(
  command: CommandOfKind<Kind> & { readonly kind: Kind },
): Keys {
  const keysOf: KeysByKind[Kind] = WRITTEN_KEYS[command.kind];
  return keysOf?.(command) ?? NONE;
}

function putKeys({ success, failure }: EtcdBranches, keys: Uint8Array[]): Uint8Array[] {
  for (const branch of [success, failure])
    for (const one of branch) {
      if (one.kind === "put") keys.push(one.put.key);
      else if (one.kind === "txn") putKeys(one.txn, keys);
    }
  return keys;
}
