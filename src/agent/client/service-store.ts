import { uptime } from "node:os";
import { join } from "node:path";
import { decodeCheckedRecord, encodeCheckedRecord, format, isObject, messageOf, type Clock } from "../../base/index.ts";
import { diskCall, readAtStart, SerialTask, syncToDisk, writeAtomically } from "../../disk/index.ts";
import { decodeCommand } from "../../fsm/index.ts";
import { randomHex } from "../random-hex.ts";
import { keyOfCheck, type EntryKey } from "./entries.ts";
import { StateFile } from "./state-file.ts";

const { bytes, decode, encode, flag, list, pair, record, text, u53 } = format;

const entryFormat = record({
  key: text(),
  /** The commands that register it, with the results of its checks. None: it was deregistered. */
  commands: list(bytes()),
  /** The token that registered it; empty: none. */
  token: text(),
  /** The IDs of its checks that came from files. A service has its source in its row. */
  fileChecks: list(text()),
  /** The wall clock time of the last heartbeat of each TTL check. */
  renewedAt: list(pair(text(), u53)),
  /** Whether the servers have confirmed this state. */
  isSynced: flag,
  /** The IDs of its maintenance checks that the servers had at the last sync, and the node's generation at that time. */
  agreed: list(text()),
  agreedIn: u53,
});

export type StoredEntry = format.ValueOf<typeof entryFormat>;

export function emptyEntry(key: EntryKey): StoredEntry {
  return { key, commands: [], token: "", fileChecks: [], renewedAt: [], isSynced: false, agreed: [], agreedIn: 0 };
}

export interface ServiceStoreOptions {
  /** Undefined: nothing is written. */
  readonly directory: string | undefined;
  readonly clock: Clock;
  /** The current name of the node. */
  readonly name: string;
  readonly warn: (why: string) => void;
}

interface Batch {
  /** Lines of the journal, or a snapshot, which has all changes. */
  content: string[] | "snapshot";
  isDurable: boolean;
  readonly waiters: Set<() => void>;
}

const SNAPSHOT = "services.json";
const JOURNAL = "services.log";
const FORMER_NAMES_MAX = 8;
const STALLED_MS = 10_000;
const JOURNAL_BYTES_MIN = 256 * 1024;

/**
 * Persists a client agent's services. A change is appended to a journal, which is folded into the snapshot when it has
 * outgrown that, and at each start and stop. So a change costs the same however many services there are.
 *
 * The entries change at once, and the files follow in the background, with one write and one sync for all waiting changes.
 * While the disk hangs, a snapshot that is due replaces the waiting lines, which bounds their memory.
 */
export class ServiceStore {
  readonly entries = new Map<EntryKey, StoredEntry>();
  /** Earlier names of this machine, under which the catalog may still have a node. */
  readonly formerNames = new Set<string>();
  /** The name that the previous process had, if that was another. */
  renamedFrom: string | undefined;
  /** Whether the entries are all of this machine's services. Otherwise the servers may know more. */
  isComplete = false;
  /** When the previous process stopped for a restart; undefined: it crashed or left, or the machine has rebooted since. */
  stoppedAt: number | undefined;
  readonly #options: ServiceStoreOptions;
  readonly #writes = new SerialTask(async () => this.#write());
  /** What the next write stores. */
  #waiting = emptyBatch();
  /** The batch with the latest durable change, until it is written. */
  #unstored: Batch | undefined;
  #isRestarting = false;
  #snapshotBytes = 0;
  /** Ties the journal's lines to one snapshot. Empty: the files are behind, and need a new snapshot. */
  #generation = "";
  #journalBytes = 0;
  #warning = "";
  #hasFailed = false;
  /** Infinity: no write is under way. */
  #writingSince = Infinity;

  constructor(options: ServiceStoreOptions) {
    this.#options = options;
    const { directory } = options;
    const path = directory === undefined ? undefined : join(directory, SNAPSHOT);
    const snapshot = new StateFile(path, (why) => this.#warn(why));
    if (snapshot.read((fields) => this.#load(fields)) === undefined) this.entries.clear();
    this.compact();
  }

  /** `isDurable`: the change must survive a power loss, as a registration must and a check result need not. */
  put(entries: readonly StoredEntry[], isDurable: boolean): void {
    if (entries.length === 0) return;
    for (const entry of entries) this.#set(entry);
    this.#append({ entries: entries.map(toText) }, isDurable);
  }

  /** Records a heartbeat. */
  renew(key: EntryKey, checkId: string): void {
    const at = Math.floor(this.#options.clock.wall());
    this.#renew(key, checkId, at);
    this.#append({ key, checkId, at }, false);
  }

  /** Writes a snapshot, and empties the journal. */
  compact({ isRestarting = false } = {}): void {
    if (this.#options.directory === undefined) return;
    this.#isRestarting ||= isRestarting;
    this.#waiting.content = "snapshot";
    void this.#writes.run();
  }

  /**
   * Waits until the durable changes so far are written, or that has failed. False: the disk took too long.
   * `isResult`: also for the result that was just put, which then survives the death of the process.
   */
  async untilStored(timeoutMs: number, { isResult = false } = {}): Promise<boolean> {
    const [{ clock, directory }, waiters] = [this.#options, (isResult ? this.#waiting : this.#unstored)?.waiters];
    if (waiters === undefined || directory === undefined) return true;
    return new Promise((resolve) => {
      const done = (isStored = true): void => {
        timer.cancel();
        waiters.delete(done);
        resolve(isStored);
      };
      const timer = clock.at(clock.now() + timeoutMs, () => done(false));
      waiters.add(done);
    });
  }

  /** Repeats a failed write. Returns what is wrong with the disk, for the cluster's status; empty: nothing. */
  checkDisk(): string {
    if (this.#hasFailed) this.compact();
    const isStalled = this.#options.clock.now() - this.#writingSince >= STALLED_MS;
    if (isStalled) this.#warn("the disk does not respond");
    else if (!this.#hasFailed) return "";
    return `The disk of its data_dir ${isStalled ? "does not respond" : "is full or cannot be written"}, so a restart may undo changes to its services and checks.`;
  }

  /** Waits for all changes so far, without a timeout. */
  async settle(): Promise<void> {
    await this.#writes.settle();
  }

  #load(fields: ReadonlyMap<string, unknown>): true {
    const { clock, name } = this.#options;
    const bootedAt = clock.wall() - uptime() * 1000;
    const isVersion3 = !fields.has("entries");
    // That release records no times. Its results count as current once, so that an upgrade causes no outage.
    const stoppedAt = isVersion3 ? clock.wall() : fields.get("stoppedAt");
    if (typeof stoppedAt === "number" && stoppedAt > bootedAt) this.stoppedAt = stoppedAt;
    const read = isVersion3 ? fromVersion3(fields, clock.wall()) : undefined;
    for (const entry of read?.entries ?? textsOf(fields.get("entries")).map(fromText)) this.#set(entry);
    this.#replay(fields.get("generation"));
    const isOther = (one: unknown): one is string =>
      typeof one === "string" && one.toLowerCase() !== name.toLowerCase();
    const previous = read?.name ?? fields.get("name");
    if (isOther(previous)) this.renamedFrom = previous;
    for (const former of [...textsOf(fields.get("formerNames")), previous].filter(isOther))
      this.formerNames.add(former);
    // Throws if another release wrote a command that this one cannot read.
    for (const { commands } of this.entries.values()) for (const command of commands) decodeCommand(command);
    this.isComplete = fields.get("isComplete") !== false;
    return true;
  }

  /** A line that a crash has cut off fails its checksum, and is skipped. */
  #replay(generation: unknown): void {
    for (const line of readAtStart(this.#pathOf(JOURNAL))?.split("\n") ?? []) {
      const fields = decodeCheckedRecord(line);
      if (fields === undefined || fields.get("generation") !== generation) continue;
      for (const entry of textsOf(fields.get("entries"))) this.#set(fromText(entry));
      if (fields.has("at"))
        this.#renew(String(fields.get("key")), String(fields.get("checkId")), Number(fields.get("at")));
    }
  }

  #set(entry: StoredEntry): void {
    if (entry.commands.length === 0 && entry.isSynced) this.entries.delete(entry.key);
    else this.entries.set(entry.key, entry);
  }

  #renew(key: EntryKey, checkId: string, at: number): void {
    const entry = this.entries.get(key);
    if (entry !== undefined) this.#set({ ...entry, renewedAt: [...new Map(entry.renewedAt).set(checkId, at)] });
  }

  #append(fields: Readonly<Record<string, unknown>>, isDurable: boolean): void {
    if (this.#options.directory === undefined) return;
    const batch = this.#waiting;
    if (isDurable) [batch.isDurable, this.#unstored] = [true, batch];
    if (batch.content === "snapshot") return;
    const line = encodeCheckedRecord({ generation: this.#generation, ...fields });
    this.#journalBytes += line.length;
    if (this.#journalBytes > Math.max(JOURNAL_BYTES_MIN, this.#snapshotBytes)) return this.compact();
    batch.content.push(line);
    void this.#writes.run();
  }

  async #write(): Promise<void> {
    const batch = this.#waiting;
    const { content, isDurable, waiters } = batch;
    this.#waiting = emptyBatch();
    this.#writingSince = this.#options.clock.now();
    try {
      if (content === "snapshot" || (this.#generation === "" && (isDurable || waiters.size > 0)))
        await this.#writeSnapshot();
      else if (this.#generation !== "") {
        await diskCall("appendFile", this.#pathOf(JOURNAL), content.join(""), { mode: 0o600 });
        if (isDurable) await syncToDisk(this.#pathOf(JOURNAL));
      }
    } catch (cause) {
      this.#generation = "";
      this.#warn(messageOf(cause));
    }
    [this.#writingSince, this.#hasFailed] = [Infinity, this.#generation === ""];
    if (!this.#hasFailed) this.#warning = "";
    if (this.#unstored === batch) this.#unstored = undefined;
    for (const done of waiters) done();
  }

  async #writeSnapshot(): Promise<void> {
    const { clock, name } = this.#options;
    const entries = [...this.entries.values()];
    // Changes during this write belong to the new snapshot's journal.
    [this.#generation, this.#journalBytes] = [randomHex(4), 0];
    const snapshot = encodeCheckedRecord({
      generation: this.#generation,
      name,
      formerNames: [...this.formerNames].slice(-FORMER_NAMES_MAX),
      isComplete: this.isComplete,
      stoppedAt: this.#isRestarting ? clock.wall() : null,
      entries: entries.map(toText),
    });
    this.#snapshotBytes = snapshot.length;
    await writeAtomically(this.#pathOf(SNAPSHOT), snapshot, { isDurable: true });
    await diskCall("writeFile", this.#pathOf(JOURNAL), "", { mode: 0o600 });
  }

  #pathOf(file: string): string {
    return join(this.#options.directory ?? "", file);
  }

  #warn(why: string): void {
    if (why !== this.#warning) this.#options.warn(why);
    this.#warning = why;
  }
}

function emptyBatch(): Batch {
  return { content: [], isDurable: false, waiters: new Set() };
}

function toText(entry: StoredEntry): string {
  return Buffer.from(encode(entryFormat, entry)).toString("base64");
}

function fromText(encoded: string): StoredEntry {
  return decode(entryFormat, Buffer.from(encoded, "base64"));
}

function textsOf(value: unknown): readonly string[] {
  return Array.isArray(value) ? value.map(String) : [];
}

/** Reads a snapshot of release 0.3.0, which has one command per entry, and neither sources nor times of checks. */
function fromVersion3(
  fields: ReadonlyMap<string, unknown>,
  renewedAt: number,
): { readonly entries: readonly StoredEntry[]; readonly name: string | undefined } {
  const tokens = fields.get("tokens");
  if (!Array.isArray(fields.get("commands")) || !isObject(tokens)) throw new Error("it is corrupt");
  const [secrets, agreed] = [new Map(Object.entries(tokens)), new Set(textsOf(fields.get("agreed")))];
  let name: string | undefined;
  const entries = textsOf(fields.get("commands")).map((encoded): StoredEntry => {
    const stored = Buffer.from(encoded, "base64");
    const command = decodeCommand(stored);
    if (command.kind !== "registry-register") throw new Error("it is corrupt");
    const { node, service, checks } = command;
    name = node.name;
    const token = secrets.get(service?.id ?? "");
    const fileChecks = service?.origin === "file" ? checks.filter(({ type }) => type !== "maintenance") : [];
    return {
      ...emptyEntry(service?.id ?? checks.map(keyOfCheck).join("")),
      commands: [stored],
      token: typeof token === "string" ? token : "",
      fileChecks: fileChecks.map(({ id }) => id),
      renewedAt: checks.map(({ id }) => [id, Math.floor(renewedAt)]),
      agreed: checks.map(({ id }) => id).filter((id) => agreed.has(id)),
    };
  });
  return { entries, name };
}
