import type { LogIndex } from "../base/index.ts";
import { applyAccessEdit } from "./acl/access-edit.ts";
import { applyAcl } from "./acl/acl-apply.ts";
import type { Authored } from "./authored.ts";
import {
  decodeInner,
  isAclCommand,
  isDatacenterCommand,
  isKvCommand,
  isLeaseCommand,
  isQueryCommand,
  isRegistryCommand,
  isRestoreCommand,
  isServiceCommand,
  isSessionCommand,
  type BareCommand,
} from "./commands.ts";
import { commandSince } from "./command-versions.ts";
import { toResult } from "./decode-entry.ts";
import { applyEtcdCopy, applyEtcdTxn } from "./etcd/etcd-txn-apply.ts";
import type { EtcdCommand, EtcdResult } from "./etcd/etcd-txn-command.ts";
import type { FsmResult } from "./fsm-result.ts";
import { applyKv } from "./kv/kv-apply.ts";
import type { Moment } from "./moment.ts";
import { isOnce } from "./once/once-command.ts";
import { KeptNodes } from "./restore/keep-nodes.ts";
import { replaceByParts, replaceBySwitch, replaceByTables } from "./restore/replace-state.ts";
import { tellingReplaced } from "./restore/replaced-rows.ts";
import { applyRestore } from "./restore/restore-apply.ts";
import type { RestoreCommand, RestoreResult } from "./restore/restore-command.ts";
import { applySession, delayingDeletedLocks } from "./sessions/session-apply.ts";
import { moveSessions } from "./sessions/session-state.ts";
import { applyErasure, isErasedKey, keepingErasures, type EraseHistory, type Erasure } from "./settings/erasures.ts";
import { advanceIndex } from "./settings/advance-index.ts";
import { applySettings } from "./settings/settings-apply.ts";
import type { RowFollower } from "./state/row-follower.ts";
import type { StateTables } from "./state/state-tables.ts";
import { applyTxn } from "./txn/txn-apply.ts";
import type { Txn, TxnResult } from "./txn/txn-command.ts";

/** Passes each command to its domain. */
export class Commands {
  follower: RowFollower | undefined;
  /** Those of the state, decoded; undefined: they may have changed. */
  erasures: readonly Erasure[] | undefined;
  readonly #state: StateTables;
  readonly #empty: () => StateTables;
  #isReplaced = false;

  /** `empty` makes the tables of another state. */
  constructor(state: StateTables, empty: () => StateTables) {
    this.#state = state;
    this.#empty = empty;
  }

  /** Whether a restore replaced the whole state since the last call. */
  takeReplaced(): boolean {
    const isReplaced = this.#isReplaced;
    this.#isReplaced = false;
    return isReplaced;
  }

  /** `entry` is the place in the log. A new domain is added here. */
  run(entry: Moment, command: BareCommand, author?: Authored): FsmResult {
    const state = this.#state;
    const { time } = entry;
    const index = entry.index + state.indexOffset;
    if (isKvCommand(command)) return applyKv(state.keys, index, command);
    const since = commandSince(command.kind);
    const instances = since > 1 ? leaveFirstVersion(state, { index, time }) : 0;
    if (since > 2 && !state.marks.isOfVersion3) state.marks.keepAccess(index);
    if (command.kind === "etcd-txn" || command.kind === "etcd-copy") return runEtcdTxn(state, index, command, author);
    if (command.kind === "registry-convert") return { kind: "registry-converted", instances };
    if (command.kind === "registry-rename") moveSessions(state.sessions, state.places, command);
    if (isServiceCommand(command) || isRegistryCommand(command)) return state.registry.apply(command, { index, time });
    if (command.kind === "session-open") {
      return state.places.refusal(command) ?? applySession(state.sessions, { index, time }, command);
    }
    if (isSessionCommand(command)) return applySession(state.sessions, { index, time }, command);
    if (command.kind === "lease-expire") {
      const keys = (): readonly Uint8Array[] => command.ids.flatMap((id) => state.leases.keysOf(id));
      return delayingDeletedLocks(state.sessions, { keys, time }, () => state.leases.apply(command, { index, time }));
    }
    if (isLeaseCommand(command)) return state.leases.apply(command, { index, time });
    if (command.kind === "event-fire") return state.events.apply(command, index);
    if (command.kind === "txn") return runTxn(state, { index, time }, command);
    if (command.kind === "acl-index-keep") {
      state.marks.keepAccess(index);
      return { kind: "acl-changed", modifyIndex: index };
    }
    if (isAclCommand(command)) return applyAcl(state.acl, index, command);
    if (command.kind === "access-edit") return applyAccessEdit(state.acl, index, command);
    if (isDatacenterCommand(command)) return state.datacenters.apply(command, state.acl, index);
    if (isQueryCommand(command)) return state.queries.apply(command, index);
    if (isRestoreCommand(command)) return this.#restore(entry, command);
    if (isOnce(command)) {
      const result = state.once.apply(command, time, () => this.run(entry, decodeInner(command), author));
      return toResult(result);
    }
    if (command.kind === "history-erase" || command.kind === "history-purge") return this.#erase(index, command);
    if (command.kind === "settings-advance-index") return advanceIndex(state, entry.index, command.to);
    return applySettings(state.settings, index, command);
  }

  #erase(index: LogIndex, command: EraseHistory): FsmResult {
    const { changes, once, keys, settings } = this.#state;
    changes.forget({ table: "kv", prefix: command.key, isWhole: !command.isPrefix });
    if (command.kind === "history-purge")
      once.dropResults((key, modifyIndex) => isErasedKey(command, key) && keys.get(key)?.modifyIndex !== modifyIndex);
    this.erasures = undefined;
    return applyErasure(settings, index, command);
  }

  #restore(entry: Moment, command: RestoreCommand): RestoreResult {
    const state = this.#state;
    const replace = (restore: () => RestoreResult): RestoreResult => {
      const result = tellingReplaced(this.follower, state.followed, () => keepingErasures(state.settings, restore));
      if (result.kind === "restore-done") {
        this.#isReplaced = true;
        this.erasures = undefined;
        state.forgetTimeOfDay();
        state.queries.forgetLookups();
      }
      return result;
    };
    return applyRestore(state.restore, command, entry.time, {
      byParts: (parts, claim) => replace(() => replaceByParts(state, { source: this.#empty(), parts, claim }, entry)),
      byTables: (finished) => replace(() => replaceByTables(state, finished, entry)),
      bySwitch: (finished, terms) => replace(() => replaceBySwitch(state, finished, terms, entry)),
      stageMachines: ({ names, isOwn }, index) =>
        new KeptNodes(state, { index, time: entry.time }, isOwn).stageMachines(names),
    });
  }
}

export function runTxn({ sessions, registry }: StateTables, moment: Moment, txn: Txn): TxnResult {
  return applyTxn({ sessions, registry: registry.tables }, moment, txn);
}

export function runEtcdTxn(state: StateTables, index: LogIndex, txn: EtcdCommand, author?: Authored): EtcdResult {
  const { keys, leases } = state;
  const etcd = { keys, leases, author, index, changedAt: (): LogIndex => state.keysChangedAt(index) };
  return txn.kind === "etcd-txn" ? applyEtcdTxn(etcd, txn) : applyEtcdCopy(etcd, txn);
}

/**
 * Makes the tables of cluster version 2 replicated ones, before its first command is applied: from then on they are in
 * snapshots and in the hash. Answers how many instances moved.
 */
function leaveFirstVersion({ marks, registry }: StateTables, moment: Moment): number {
  if (marks.isKept) return 0;
  const instances = registry.convert(moment);
  marks.reset(moment.index);
  return instances;
}
