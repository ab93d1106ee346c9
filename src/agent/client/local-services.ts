import { isDeepStrictEqual } from "node:util";
import { EMPTY_BYTES, utf8, type LogIndex, type MemberKey } from "../../base/index.ts";
import {
  createKonsulFsm,
  decodeCommand,
  differences,
  encodeCommand,
  healthCheck,
  isMaintenance,
  nodeInput,
  registration,
  rowsOn,
  type CheckInput,
  type CheckRow,
  type Command,
  type InstanceRow,
  type NodeRows,
  type ResultOf,
  type ServiceRegister,
} from "../../fsm/index.ts";
import { Replica, type ReplicaOptions, type WriteOptions, type WriteOutcome } from "../../replica/index.ts";
import type { Declared } from "../declared-services.ts";
import { indexOfService, readServices } from "../protocol/node-writes.ts";
import { CatalogSync, type CatalogSyncOptions } from "./catalog-sync.ts";
import { ChangeTracker, keyOfCheck, NO_ROWS, nodeCheckOf, rowsOfEntry, type EntryKey } from "./entries.ts";
import { LocalNode } from "./local-node.ts";
import {
  agreedAfterChange,
  agreementIn,
  outdatedResult,
  wasDeregistered,
  withCatalogChanges,
  withDeclared,
  type Rollback,
} from "./reconcile.ts";
import { RESPONSE_MS_MAX } from "./send-writes.ts";
import { emptyEntry, type ServiceStore, type StoredEntry } from "./service-store.ts";
import type { LocalEntries } from "./synced-entries.ts";

export interface LocalServicesOptions extends CatalogSyncOptions {
  readonly self: MemberKey;
  readonly limits: ReplicaOptions["limits"];
  readonly store: ServiceStore;
  readonly history?: { readonly rollback: Rollback };
}

/** Sets the token, the sources and the agreed maintenances of a changed entry. */
type Annotate = (entry: StoredEntry, rows: NodeRows) => Partial<StoredEntry>;

/**
 * The services and checks of this machine, in a state machine of their own, which is the source of truth for its node.
 * A change is applied at once. Its response then waits for the disk, and for the servers as long as they are reachable.
 */
export class LocalServices extends Replica {
  readonly node: LocalNode;
  readonly sync: CatalogSync;
  /** When a client last registered each service, even if that changed nothing. */
  readonly registeredAt = new Map<EntryKey, number>();
  readonly #options: LocalServicesOptions;
  readonly #tracker: ChangeTracker;
  /** The rows of each entry, as they were last given to the store. */
  readonly #rows = new Map<EntryKey, NodeRows>();
  /** The checks whose stored result was too old at the start, until the files have been read. */
  readonly #outdated = new Set<string>();
  #declared: Declared | undefined;
  /** The services as the files last declared them, also those of a file that has become invalid. */
  #fileRows: ReadonlyMap<string, InstanceRow> | undefined;

  constructor(options: LocalServicesOptions) {
    const { clock, self, name, limits } = options;
    const fsm = createKonsulFsm({ watchWindow: 1, onlyNode: name });
    const node = new LocalNode({ clock, self, fsm });
    super({ node, fsm, clock, limits });
    [this.node, this.#options, this.#tracker] = [node, options, new ChangeTracker(fsm.registry)];
    this.sync = new CatalogSync(options, this.#entries());
    this.#apply({ kind: "registry-convert" });
    this.#apply(registration(nodeInput(name), { checks: [healthCheck("passing")] }));
    this.#restore();
  }

  override async write<C extends Command>(command: C, options: WriteOptions = {}): Promise<WriteOutcome<ResultOf<C>>> {
    const { store, limits } = this.#options;
    const [isResult, { statusChangeCount }] = [RESULTS.has(command.kind), this.#tracker];
    const written = this.writeWithoutDisk(command, options);
    if (isResult && statusChangeCount === this.#tracker.statusChangeCount) return written;
    // Any other write waits even without a change: it may be the retry of one that the disk does not have yet.
    const [outcome, isStored] = await Promise.all([written, store.untilStored(limits.requestTimeoutMs, { isResult })]);
    // A crash must not bring back a denied registration, which was stored before it was rolled back.
    if (outcome.kind === "refused" && isStored) await store.untilStored(limits.requestTimeoutMs);
    if (isStored || outcome.kind !== "done") return outcome;
    return { kind: "unknown", reason: "this agent's disk has not stored it in time", isUnstored: true };
  }

  /** Does not wait for the disk. For the agent's own changes, which it would repeat after a crash. */
  async writeWithoutDisk<C extends Command>(
    command: C,
    options: WriteOptions = {},
  ): Promise<WriteOutcome<ResultOf<C>>> {
    // The local node applies a command synchronously, so the changes that follow are those of this write.
    const applied = super.write(this.#withLocalCas(command), options);
    const { keys, undo } = this.#commitWrite(command, options.secret);
    const outcome = await applied;
    if (outcome.kind !== "done") return outcome;
    // A write that changes nothing may repeat one that the servers have not confirmed yet.
    if (keys.size === 0 && !RESULTS.has(command.kind)) await this.sync.confirmInFlight();
    const denial = await this.sync.confirm(keys, registers(command) ? { secret: options.secret } : undefined);
    if (denial !== undefined) {
      undo();
      return { kind: "refused", refusal: { kind: "denied", reason: denial } };
    }
    const { result } = outcome;
    const shown = "modifyIndex" in result ? { ...result, modifyIndex: this.#clusterIndex(command) } : result;
    return { ...outcome, index: this.sync.writtenTo, result: shown };
  }

  /** Records a heartbeat of a TTL check, which is no write unless its result changes. */
  onRenewed(check: CheckRow): void {
    if (check.definition.kind === "ttl") this.#options.store.renew(keyOfCheck(check), check.id);
  }

  rowsOf(key: EntryKey): NodeRows {
    return this.#rows.get(key) ?? NO_ROWS;
  }

  /** The token that a file gives this entry at each start, whichever one the API has stored meanwhile. */
  fileTokenOf(key: EntryKey): string | undefined {
    const checkId = nodeCheckOf(key);
    if (checkId === undefined || this.#declared === undefined) return this.#declared?.tokens.get(key);
    const { rows, tokens, checkTokens } = this.#declared;
    return rows.checks.some(({ id }) => id === checkId) ? (checkTokens.get(checkId) ?? tokens.get("")) : undefined;
  }

  /** Applies what the files of this machine declare. */
  declare(declared: Declared): void {
    const { name, store } = this.#options;
    const own = rowsOn(this.fsm.registry, name);
    const isPartial = (declared.problems?.length ?? 0) > 0;
    const wanted = withDeclared(own, {
      declared: declared.rows,
      previous: this.#fileRows,
      isPartial,
      isFileCheck: (check) => store.entries.get(keyOfCheck(check))?.fileChecks.includes(check.id) === true,
      isOutdated: ({ id }) => this.#outdated.has(id),
    });
    this.#declared = declared;
    const kept = isPartial ? (this.#fileRows ?? []) : [];
    this.#fileRows = new Map([...kept, ...declared.rows.instances.map((row) => [row.id, row] as const)]);
    this.#outdated.clear();
    this.#replace(wanted, own);
    const checks = new Set(declared.rows.checks.map(({ id }) => id));
    const annotate: Annotate = ({ key, token, fileChecks }, rows) => ({
      fileChecks: rows.checks
        .map(({ id }) => id)
        .filter((id) => checks.has(id) || (isPartial && fileChecks.includes(id))),
      token: this.fileTokenOf(key) ?? token,
    });
    const changed = this.#commit(annotate);
    // An entry may have a new source or token, and the same rows.
    const annotated = [...store.entries.values()].flatMap((entry) => {
      const next = { ...entry, ...annotate(entry, this.#rows.get(entry.key) ?? NO_ROWS) };
      return changed.has(entry.key) || isDeepStrictEqual(next, entry) ? [] : [next];
    });
    store.put(annotated, true);
    this.sync.start();
  }

  override stop(): void {
    this.sync.stop();
    super.stop();
  }

  #entries(): LocalEntries {
    const { name, store, history } = this.#options;
    const rows = (key: EntryKey): NodeRows => this.#rows.get(key) ?? NO_ROWS;
    return {
      keys: () => store.entries.keys(),
      rows,
      token: (key) => store.entries.get(key)?.token ?? "",
      hasCheck: (id) => this.fsm.registry.checkOn(name, id) !== undefined,
      adopt: (key, catalog) => {
        const own = rows(key);
        const entry = store.entries.get(key);
        if (entry !== undefined && entry.agreedIn !== 0 && wasDeregistered(own, catalog))
          store.put([{ ...entry, agreedIn: 0 }], false);
        const wanted = withCatalogChanges(own, catalog, store.entries.get(key) ?? emptyEntry(key), history?.rollback);
        if (Bun.deepEquals(wanted, own)) return;
        this.#replace(wanted, own);
        this.#commit();
      },
      onSynced: (key, { rows: synced, isCurrent, isMaintenanceConfirmed, generation }) => {
        const entry = store.entries.get(key);
        if (entry === undefined) return;
        const agreed = synced.checks.filter(isMaintenance).map(({ id }) => id);
        const agreedIn = isMaintenanceConfirmed ? agreementIn(generation, history?.rollback) : entry.agreedIn;
        const next = { ...entry, isSynced: isCurrent, agreed, agreedIn: agreed.length > 0 ? agreedIn : 0 };
        if (!Bun.deepEquals(next, entry)) store.put([next], false);
      },
      prepare: async () => {
        await this.#dropFormerNodes();
        return store.isComplete || this.#fetchServices();
      },
    };
  }

  #restore(): void {
    const { clock, name, store } = this.#options;
    const entries = [...store.entries.values()];
    // The machine may have another name now.
    for (const command of entries.flatMap(({ commands }) => commands.map(decodeCommand)))
      if (command.kind === "registry-register") this.#apply({ ...command, node: nodeInput(name) });
    this.#tracker.take();
    for (const { key, isSynced, renewedAt } of entries) {
      const rows = rowsOfEntry(this.fsm.registry, name, key);
      this.#rows.set(key, rows);
      if (isSynced) this.sync.entries.restore(key, rows);
      else this.sync.entries.markChanged(key);
      for (const check of rows.checks) {
        const times = { now: clock.wall(), stoppedAt: store.stoppedAt, renewedAt: new Map(renewedAt).get(check.id) };
        const result = outdatedResult(check, times);
        if (result === undefined) continue;
        this.#apply({ kind: "registry-report", results: [{ node: name, checkId: check.id, ...result }] });
        // In Consul's files, `status` says what a check begins with. The native API's checks have no such field.
        if (check.runner !== "leader") this.#outdated.add(check.id);
      }
    }
    this.#commit();
  }

  #apply(command: Command): void {
    this.node.propose(encodeCommand(command), 0, () => undefined);
  }

  #replace(wanted: NodeRows, own: NodeRows): void {
    for (const { command } of differences(this.#options.name, wanted, own)) this.#apply(command);
  }

  /** Persists the entries that have changed, and marks them for the next sync. Returns their keys. */
  #commit(annotate?: Annotate, { keys } = this.#tracker.take(), isDurable = true): ReadonlySet<EntryKey> {
    const { clock, name, store } = this.#options;
    const entries = Array.from(keys, (key): StoredEntry => {
      const [stored, rows] = [store.entries.get(key) ?? emptyEntry(key), rowsOfEntry(this.fsm.registry, name, key)];
      const commands = differences(name, rows, NO_ROWS).map(({ command }) => encodeCommand(command));
      if (commands.length === 0) for (const map of [this.#rows, this.registeredAt]) map.delete(key);
      else this.#rows.set(key, rows);
      this.sync.entries.markChanged(key);
      const times = new Map(stored.renewedAt);
      const renewedAt = rows.checks
        .filter(({ definition }) => definition.kind === "ttl")
        .map(({ id }) => [id, times.get(id) ?? Math.floor(clock.wall())] as const);
      const fileChecks = stored.fileChecks.filter((id) => rows.checks.some((check) => check.id === id));
      const entry = { ...stored, commands, renewedAt, fileChecks, isSynced: false };
      return { ...entry, ...annotate?.(entry, rows), ...(commands.length === 0 && { token: "" }) };
    });
    store.put(entries, isDurable);
    return keys;
  }

  /** Commits a client's write: what it registers has the API as its source from now on. `undo` rolls it back. */
  #commitWrite(
    command: Command,
    secret: string | undefined,
  ): { readonly keys: ReadonlySet<EntryKey>; readonly undo: () => void } {
    const { store } = this.#options;
    const native = isNative(command) ? this.fsm.registry.instance(command.name, command.id)?.instance : undefined;
    if (native?.origin === "file")
      this.#apply(registration(nodeInput(native.node), { service: { ...native, origin: "native" } }));
    const changes = this.#tracker.take();
    const checks = command.kind === "registry-register" ? command.checks : [];
    const service = native?.id ?? (command.kind === "registry-register" ? command.service?.id : undefined);
    if (service !== undefined) this.registeredAt.set(service, this.#options.clock.now());
    const isNamed = (id: string): boolean => native !== undefined || checks.some((check) => check.id === id);
    for (const key of checks.map(keyOfCheck))
      if (store.entries.get(key)?.fileChecks.some(isNamed) === true) changes.keys.add(key);
    // The entries that it registers itself. A service keeps its token, whoever adds a check or starts a maintenance.
    const registered =
      service === undefined ? checks.filter((check) => check.serviceId === "").map(keyOfCheck) : [service];
    for (const key of registered) {
      const token = store.entries.get(key)?.token;
      // An unchanged definition still brings its token, and another attempt if the servers have denied it.
      if (this.#rows.has(key) && (token !== (secret ?? token) || this.sync.entries.denied.has(key)))
        changes.keys.add(key);
    }
    const before = new Map(
      Array.from(changes.keys, (key) => [
        key,
        { rows: this.rowsOf(key), entry: store.entries.get(key) ?? emptyEntry(key) },
      ]),
    );
    const annotate: Annotate = ({ key, token, fileChecks, agreed }, rows) => {
      const isOwner = registers(command) && (key === service || token === "" || nodeCheckOf(key) !== undefined);
      return {
        token: isOwner ? (secret ?? token) : token,
        fileChecks: fileChecks.filter((id) => !isNamed(id)),
        agreed: agreedAfterChange(agreed, before.get(key)?.rows ?? rows, rows),
      };
    };
    const keys = this.#commit(annotate, changes, !RESULTS.has(command.kind));
    for (const check of changes.renewed) this.onRenewed(check);
    const undo = (): void => {
      for (const { rows, entry } of before.values()) {
        this.#replace(rows, this.#rows.get(entry.key) ?? NO_ROWS);
        const undone = this.#tracker.take();
        // The write may have changed only its token.
        undone.keys.add(entry.key);
        const { token, fileChecks, agreed } = entry;
        this.#commit(({ key }) => (key === entry.key ? { token, fileChecks, agreed } : {}), undone);
      }
      this.sync.start();
    };
    return { keys, undo };
  }

  /** The service's modify index as every other agent shows it in the native API. */
  #clusterIndex(command: Command): LogIndex {
    const { catalog, name } = this.#options;
    const own = isNative(command) ? this.fsm.registry.instance(command.name, command.id)?.instance : undefined;
    if (own === undefined) return this.sync.writtenTo;
    return this.sync.entries.known.get(own.id)?.modifyIndex ?? indexOfService(catalog, name, own.id);
  }

  /** Translates a `cas` from the cluster's indexes to the local ones. */
  #withLocalCas<C extends Command>(command: C): C {
    if (!isNative(command) || command.cas === undefined || command.cas === 0) return command;
    const isSame = command.cas === this.#clusterIndex(command);
    // No row has the index 1.
    return { ...command, cas: isSame ? this.fsm.services.get(command.name, command.id)?.modifyIndex : 1 };
  }

  /** Has the servers deregister the nodes of this machine's earlier names. A restore may bring one back at any time. */
  async #dropFormerNodes(): Promise<void> {
    const { link, store, cache, catalog, name } = this.#options;
    for (const former of store.formerNames) {
      const [node, own] = [catalog.registry.node(former), catalog.registry.node(name)];
      const isGone = cache.isReady && (node === undefined || (own !== undefined && node.id !== own.id));
      if (!isGone) await link.server?.call("drop-former-node", utf8(former), RESPONSE_MS_MAX);
    }
  }

  /** Without stored state, fetches what is registered on this node. Returns whether a server has responded. */
  async #fetchServices(): Promise<boolean> {
    const { link, store } = this.#options;
    const outcome = await link.server?.call("services", EMPTY_BYTES, RESPONSE_MS_MAX);
    const commands = outcome?.kind === "answer" ? readServices(outcome.body) : undefined;
    if (commands === undefined) return false;
    for (const command of commands) {
      if (command.kind !== "registry-register") continue;
      const key = command.service?.id ?? command.checks.map(keyOfCheck).join("");
      if (!store.entries.has(key)) this.#apply({ ...command, checks: command.checks.map(runHere) });
    }
    // The servers have these already, so they need no token.
    for (const key of this.#commit()) this.sync.entries.restore(key, this.#rows.get(key) ?? NO_ROWS);
    if (this.#declared !== undefined) this.declare(this.#declared);
    store.isComplete = true;
    store.compact();
    return true;
  }
}

/** The commands that only carry results of checks. */
const RESULTS: ReadonlySet<Command["kind"]> = new Set(["registry-report", "service-status", "service-checked"]);

/** Whether the servers authorise it. Results and deregistrations need no token there. */
function registers(command: Command): boolean {
  return isNative(command) || command.kind === "registry-register";
}

function isNative(command: Command): command is ServiceRegister {
  return command.kind === "service-register" || command.kind === "service-register-checked";
}

/** A script never runs because the catalog has it: otherwise whoever may register services could run any command here. */
function runHere(check: CheckInput): CheckInput {
  const { kind } = check.definition;
  return { ...check, runner: kind === "script" || kind === "none" || kind === "ttl" ? "nobody" : "node" };
}
