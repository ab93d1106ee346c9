import type { AccessEdit } from "./acl/access-edit.ts";
import type { AclCommand, AclResult } from "./acl/acl-command.ts";
import type { Command } from "./commands.ts";
import type { DatacenterResult } from "./datacenters/datacenter-command.ts";
import type { EtcdCommand, EtcdResult } from "./etcd/etcd-txn-command.ts";
import type { KvCommand } from "./kv/kv-command.ts";
import type { KvResult } from "./kv/kv-result.ts";
import type { OnceResult } from "./once/once-command.ts";
import type { QueryCommand, QueryResult } from "./prepared/query-command.ts";
import type { RegistryCommand, RegistryResult } from "./registry/registry-command.ts";
import type { RestoreCommand, RestoreResult } from "./restore/restore-command.ts";
import type { ServiceCommand, ServiceResult } from "./services/service-command.ts";
import type { SessionCommand, SessionResult } from "./sessions/session-command.ts";
import type { EventFire, EventResult } from "./events/event-command.ts";
import type { LeaseCommand, LeaseResult } from "./leases/lease-command.ts";
import type { Txn, TxnResult } from "./txn/txn-command.ts";
import type { EraseHistory } from "./settings/erasures.ts";
import type { SettingsCommand, SettingsResult } from "./settings/settings-command.ts";

/** The result of an applied entry. `applied`: the entry was no command. */
export type FsmResult =
  | KvResult
  | ServiceResult
  | RegistryResult
  | SessionResult
  | AclResult
  | RestoreResult
  | SettingsResult
  | OnceResult
  | TxnResult
  | EventResult
  | QueryResult
  | EtcdResult
  | LeaseResult
  | DatacenterResult
  | { readonly kind: "applied" };

/**
 * The results that a command can have: those of its domain. A command under the key of another one also has those of
 * `OnceResult`.
 */
export type ResultOf<C extends Command> = C extends KvCommand
  ? KvResult
  : C extends ServiceCommand
    ? ServiceResult
    : C extends RegistryCommand
      ? RegistryResult
      : C extends SessionCommand
        ? SessionResult
        : C extends AclCommand | AccessEdit
          ? AclResult
          : C extends RestoreCommand
            ? RestoreResult
            : C extends SettingsCommand | EraseHistory
              ? SettingsResult
              : C extends Txn
                ? TxnResult
                : C extends QueryCommand
                  ? QueryResult
                  : C extends EventFire
                    ? EventResult
                    : C extends { readonly kind: "lease-put" }
                      ? KvResult
                      : C extends LeaseCommand
                        ? LeaseResult
                        : C extends EtcdCommand
                          ? EtcdResult
                          : FsmResult;
