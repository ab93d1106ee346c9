import { CommandFailed, failedResponseOf, Unreachable } from "../errors.ts";
import { fingerprintOf } from "./acl-fields.ts";
import type { Identity, OwnRow, Reason } from "./copy-record.ts";
import { addDifference, listed, type Migration } from "./run.ts";
import { Skipped } from "./skipped.ts";

/** A kind of ACL object. */
export interface AclKind {
  /** Its route is `acl/NAME`. The name is also part of the record of what was copied. */
  readonly name: string;
  /** As for `counted`. */
  readonly noun: string;
  /** The route that lists it. */
  readonly list: string;
  /** A rejection that is no failure, by a part of its message, and the sentence that reports it. */
  readonly tolerated?: { readonly message: string; readonly sentence: string };
}

/** An object of the source. */
export interface AclObject<Body> {
  /** Identifies it in the source, from run to run. */
  readonly key: string;
  /** For the report. */
  readonly name: string;
  /** Its row in Konsul, with the name or ID of its route. */
  readonly own: (OwnRow & { readonly id: string }) | undefined;
  /** Whether Konsul lacks it, or has it with another effect. */
  readonly differs: boolean;
  /** Konsul's row has nothing that could be lost. */
  readonly isBlank?: boolean;
  /** Its row in the source. */
  readonly source: object;
  readonly body: Body;
  /**
   * Why its copy could allow more than it does. It is asked after what the object links to was written. `isSkipped`:
   * Konsul's row was changed there, and stays.
   */
  readonly problem: (isSkipped: boolean) => string | undefined;
}

/** What the objects that link to these must know. */
export type PlanOutcome = Pick<AclPlan, "deleted" | "altered" | "problemOfLinks" | "problemOfNames">;

/** Consul's API rejects an invalid ACL object or query with these words and the status 500, which otherwise means an unknown outcome. */
const REJECTED = /^(?:Invalid |No such ACL |Cannot |Deletion of )/;
/** Konsul's words if another policy has the ID of a copy. */
const ID_REJECTED = "Cannot specify the ID";

/**
 * Decides which objects of one kind are copied, and later writes them. Any rule may restrict, as `read` does below a
 * prefix with `write`. So an object is copied with all that it links to, or not at all.
 */
export class AclPlan<Body extends object = object> {
  /** The keys of the objects that were deleted in Konsul, and are not copied again. */
  readonly deleted = new Set<string>();
  /** The keys of those, and of the objects whose effect was changed in Konsul. */
  readonly altered = new Set<string>();
  /** The keys of the objects that could not be copied. Konsul may have an outdated copy. */
  readonly lost = new Set<string>();
  readonly #migration: Migration;
  readonly #kind: AclKind;
  readonly #skipped: Skipped;
  readonly #objects = new Map<string, AclObject<Body>>();
  readonly #reasons = new Map<string, Reason>();
  readonly #written = new Set<string>();
  /** The keys of the objects whose row in Konsul is no copy, and has another effect. */
  readonly #namesakes = new Set<string>();
  /** The names of the copies that were changed on both sides. */
  readonly #conflicts: string[] = [];
  /** The names of the objects that took the place of something that was made or changed in Konsul. */
  readonly #replaced: string[] = [];
  /** The names of the objects whose copy has another ID than they have. */
  readonly #withOtherId: string[] = [];
  #onlyHere: readonly string[] = [];

  constructor(migration: Migration, kind: AclKind) {
    this.#migration = migration;
    this.#kind = kind;
    this.#skipped = new Skipped(migration, kind.noun);
  }

  /** How many objects this run has copied. */
  get copiedCount(): number {
    return this.#written.size;
  }

  /** The objects in the source. */
  async theirs<Row>(): Promise<readonly Row[]> {
    return rowsOf<Row>(this.#migration.from, this.#kind.list);
  }

  /** The objects in Konsul, by this field. */
  async own<Row>(field: keyof Row): Promise<ReadonlyMap<unknown, Row>> {
    const rows = await rowsOf<Row>(this.#migration.to, this.#kind.list);
    return new Map(rows.map((row) => [row[field], row]));
  }

  /** Returns why it is skipped; undefined: it is to be copied. */
  async add(object: AclObject<Body>): Promise<Reason | undefined> {
    const { key, name, own, differs } = object;
    const { record } = this.#migration;
    const [identity, fingerprint] = [this.identityOf(key), fingerprintOf(object.source)];
    const isCopy = record.wasCopied(identity);
    const hasChanged = (record.sourceOf(identity) ?? fingerprint) !== fingerprint;
    const candidate = { name, own, identity, path: this.#kind.list, differs: () => differs && isCopy && !hasChanged };
    const reason = await this.#skipped.reason(candidate);
    this.#objects.set(key, object);
    if (reason === undefined) return undefined;
    this.#reasons.set(key, reason);
    if (differs) this.altered.add(key);
    if (own === undefined) this.deleted.add(key);
    else if (differs && !isCopy) this.#namesakes.add(key);
    else if (differs && hasChanged) this.#conflicts.push(name);
    else record.noteSource(identity, fingerprint);
    return reason;
  }

  /** Names the copies among these objects of Konsul, which the source lacks. They may still grant something. */
  nameOrphans(onlyHere: readonly { readonly key: string; readonly name: string }[]): void {
    this.#onlyHere = onlyHere.map(({ name }) => name);
    const copies = onlyHere.filter(({ key }) => this.#migration.record.has(this.identityOf(key)));
    const sentence = `${this.#kind.noun} {was|were} deleted in Consul after {it was|they were} copied, and stay{s|} in Konsul`;
    addDifference(
      this.#migration,
      copies.map(({ name }) => name),
      sentence,
    );
  }

  identityOf(key: string): Identity {
    return [this.#kind.name, key];
  }

  /**
   * Why nothing may link to the objects with these keys. `isNew`: the link gives something that its holder does not
   * have in Konsul yet. Whoever altered an object in Konsul has decided for its present holders alone.
   */
  problemOfLinks(keys: readonly string[], isNew: boolean): string | undefined {
    for (const key of keys) {
      const object = this.#objects.get(key);
      const what = `the ${this.#word} ${JSON.stringify(object?.name ?? key)}`;
      if (object === undefined || this.lost.has(key)) return `${what} was not`;
      if (isNew && this.#namesakes.has(key))
        return `${what} is Konsul's own (rename it in Consul; --overwrite would replace it, also for Konsul's own tokens)`;
      if (isNew && this.altered.has(key)) return `${what} was changed or deleted in Konsul (--overwrite restores it)`;
    }
    return undefined;
  }

  /** The same for a binding rule, which links to whatever has a matching name. */
  problemOfNames(pattern: RegExp, isNew: boolean): string | undefined {
    const other = isNew ? this.#onlyHere.find((name) => pattern.test(name)) : undefined;
    if (other !== undefined) return `the bind name matches Konsul's own ${this.#word} ${JSON.stringify(other)}`;
    const keys = [...this.#objects.values()].filter(({ name }) => pattern.test(name)).map(({ key }) => key);
    return this.problemOfLinks(keys, isNew);
  }

  /** `isWanted` decides what depends on earlier writes. @throws Unreachable */
  async write(isWanted: (object: AclObject<Body>) => boolean = () => true): Promise<void> {
    this.#skipped.report();
    const { failures } = this.#migration;
    const { noun, tolerated } = this.#kind;
    const problems = new Map<string, string[]>();
    const excused: string[] = [];
    for (const object of this.#objects.values()) {
      const { key, name } = object;
      const isSkipped = this.#reasons.has(key);
      if (this.deleted.has(key) || !(isSkipped || isWanted(object))) continue;
      const problem = object.problem(isSkipped);
      if (problem !== undefined) {
        this.lost.add(key);
        if (problems.get(problem)?.push(name) === undefined) problems.set(problem, [name]);
      } else if (!isSkipped && !(await this.#copy(object))) excused.push(name);
    }
    for (const [problem, names] of problems)
      failures.push(listed(names, `${noun} {was|were} not copied, because ${problem}`));
    addDifference(this.#migration, excused, tolerated?.sentence ?? "");
    this.#reportOverlaps();
  }

  /** Deletes the copies with these keys, for a later run to copy them again. The key must be the ID of the route. */
  async withdraw(keys: Iterable<string>): Promise<void> {
    const { to, record, failures } = this.#migration;
    const [removed, kept]: [string[], string[]] = [[], []];
    for (const key of keys) {
      if (!this.#written.delete(key) && this.#objects.get(key)?.own === undefined) continue;
      const remove = async (): Promise<unknown> => to.done(`acl/${this.#kind.name}/${key}`, { method: "DELETE" });
      const isUntouchedCopy = record.wasCopied(this.identityOf(key)) && !this.#reasons.has(key);
      const isRemoved = isUntouchedCopy && (await rejectionOf(remove)) === undefined;
      if (isRemoved) record.forget(this.identityOf(key));
      (isRemoved ? removed : kept).push(key);
    }
    const risk = "{it|they} could allow more than in Consul";
    const { noun } = this.#kind;
    if (removed.length > 0) failures.push(listed(removed, `${noun} {was|were} removed from Konsul, because ${risk}`));
    if (kept.length > 0) failures.push(listed(kept, `${noun} stay{s|} in Konsul, although ${risk}`));
  }

  get #word(): string {
    return this.#kind.name.replace("-", " ");
  }

  #reportOverlaps(): void {
    const [migration, { noun }] = [this.#migration, this.#kind];
    const namesakes = Array.from(this.#namesakes, (key) => this.#objects.get(key)?.name ?? key);
    const stays = "{was|were} not copied, because Konsul has its own with that name or ID";
    addDifference(migration, namesakes, `${noun} ${stays}`, Infinity);
    const replaced = "that {was|were} made or changed in Konsul {was|were} replaced with Consul's";
    addDifference(migration, this.#replaced, `${noun} ${replaced}`, Infinity);
    const otherId =
      "{has|have} another ID in Konsul (a tool that stores IDs, such as Terraform, must import {it|them} again)";
    addDifference(migration, this.#withOtherId, `${noun} ${otherId}`, Infinity);
    const conflict =
      "{was|were} changed in both Consul and Konsul, and {was|were} not copied (resolve the conflict: make both sides equal, or use --overwrite)";
    if (this.#conflicts.length > 0) migration.failures.push(listed(this.#conflicts, `${noun} ${conflict}`));
  }

  /** False: its rejection is tolerated. @throws Unreachable */
  async #copy(object: AclObject<Body>): Promise<boolean> {
    const { key, name, body, differs } = object;
    const rejection = await this.#put(object, body);
    if (rejection === undefined) return true;
    const { tolerated } = this.#kind;
    if (tolerated !== undefined && rejection.includes(tolerated.message)) return false;
    this.#migration.failures.push(`The ${this.#word} ${JSON.stringify(name)} was not copied: ${rejection}`);
    if (differs) this.lost.add(key);
    return true;
  }

  /** Returns the message of a rejection. @throws Unreachable */
  async #put(object: AclObject<Body>, body: Body): Promise<string | undefined> {
    const { key, name, own, differs, isBlank = false, source } = object;
    const { to, record } = this.#migration;
    const identity = this.identityOf(key);
    const isCopy = record.wasCopied(identity) && record.mayBeCopy(identity, own?.ModifyIndex ?? 0);
    const path = own === undefined ? `acl/${this.#kind.name}` : `acl/${this.#kind.name}/${own.id}`;
    const put = async (fields: object): Promise<OwnRow & { readonly ID?: string }> =>
      to.json(path, { method: "PUT", body: JSON.stringify(fields) });
    return rejectionOf(async () => {
      const row = await put(body).catch(async (cause: unknown) => {
        if (failedResponseOf(cause)?.body.startsWith(ID_REJECTED) !== true) throw cause;
        return put({ ...body, ID: undefined });
      });
      if (row.ID !== undefined && "ID" in source && row.ID !== source.ID) this.#withOtherId.push(name);
      record.noteCopied(identity, row);
      record.noteSource(identity, fingerprintOf(source));
      if (own !== undefined && differs && !isCopy && !isBlank) this.#replaced.push(name);
      this.#written.add(key);
    }).catch((cause: unknown) => {
      record.noteUnknown(identity);
      throw cause;
    });
  }
}

/** A list of ACL objects, of a cluster whose version may lack their kind. */
export async function rowsOf<Row>(client: Migration["from"], list: string): Promise<readonly Row[]> {
  return client.json<readonly Row[]>(list).catch((cause: unknown) => {
    if (failedResponseOf(cause)?.status === 404) return [];
    throw cause;
  });
}

/** Undefined: the write was applied. @throws Unreachable if its outcome is unknown */
export async function rejectionOf(write: () => Promise<unknown>): Promise<string | undefined> {
  try {
    await write();
    return undefined;
  } catch (cause) {
    if (!(cause instanceof CommandFailed)) throw cause;
    const isRejected = cause.response?.status === 500 && REJECTED.test(cause.response.body);
    if (cause instanceof Unreachable && !isRejected) throw cause;
    return cause.message;
  }
}
