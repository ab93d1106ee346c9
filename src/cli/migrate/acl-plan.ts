import { CommandFailed, Unreachable } from "../errors.ts";
import type { Identity, OwnRow } from "./copy-record.ts";
import { addDifference, attempt, type Migration } from "./run.ts";
import { Skipped, type Candidate } from "./skipped.ts";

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
export interface AclObject<Body> extends Pick<Candidate, "name" | "differs"> {
  /** Identifies it in the source, from run to run. */
  readonly key: string;
  /** Its row in Konsul, with the name or ID of its route. */
  readonly own: (OwnRow & { readonly id: string }) | undefined;
  readonly body: Body;
}

/** Consul's API rejects an invalid ACL object with the status 500, which otherwise means an unknown outcome. */
const REJECTED = /code: 500 \((?:Invalid |No such ACL |Cannot )/;

/** Decides which objects of one kind are copied, and later writes them. */
export class AclPlan<Body extends object = object> {
  /** The keys of the objects that were deleted in Konsul, and are not copied again. */
  readonly deleted = new Set<string>();
  readonly #migration: Migration;
  readonly #kind: AclKind;
  readonly #skipped: Skipped;
  readonly #writes: AclObject<Body>[] = [];

  constructor(migration: Migration, kind: AclKind) {
    this.#migration = migration;
    this.#kind = kind;
    this.#skipped = new Skipped(migration, kind.noun);
  }

  /** The objects in the source, whose version may lack this kind. */
  async theirs<Row>(): Promise<readonly Row[]> {
    return this.#migration.from.json<readonly Row[]>(this.#kind.list).catch((cause: unknown) => {
      if (cause instanceof CommandFailed && cause.message.includes("code: 404 ")) return [];
      throw cause;
    });
  }

  /** The objects in Konsul, by this field. */
  async own<Row>(field: keyof Row): Promise<ReadonlyMap<unknown, Row>> {
    const rows = await this.#migration.to.json<readonly Row[]>(this.#kind.list);
    return new Map(rows.map((row) => [row[field], row]));
  }

  async add(object: AclObject<Body>): Promise<void> {
    const reason = await this.#skipped.reason({
      ...object,
      identity: this.identityOf(object.key),
      path: this.#kind.list,
    });
    if (reason === undefined) this.#writes.push(object);
    else if (object.own === undefined) this.deleted.add(object.key);
  }

  /** Names the copies among these objects of Konsul, which the source lacks. They may still grant something. */
  nameOrphans(onlyHere: readonly { readonly key: string; readonly name: string }[]): void {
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

  /** Returns how many were copied. `isWanted` decides what depends on earlier writes. @throws Unreachable */
  async write(isWanted: (object: AclObject<Body>) => boolean = () => true): Promise<number> {
    this.#skipped.report();
    const tolerated: string[] = [];
    let copied = 0;
    for (const object of this.#writes.filter(isWanted)) {
      const what = `The ${this.#kind.name.replace("-", " ")} ${JSON.stringify(object.name)}`;
      await attempt(this.#migration, what, async () => {
        if (await this.#put(object)) copied += 1;
        else tolerated.push(object.name);
      });
    }
    addDifference(this.#migration, tolerated, this.#kind.tolerated?.sentence ?? "");
    return copied;
  }

  /** False: its rejection is tolerated. @throws Unreachable, CommandFailed */
  async #put({ key, own, body }: AclObject<Body>): Promise<boolean> {
    const { to, record } = this.#migration;
    const { name, tolerated } = this.#kind;
    const path = own === undefined ? `acl/${name}` : `acl/${name}/${own.id}`;
    try {
      record.noteCopied(
        this.identityOf(key),
        await to.json<OwnRow>(path, { method: "PUT", body: JSON.stringify(body) }),
      );
      return true;
    } catch (cause) {
      if (!(cause instanceof Unreachable)) throw cause;
      if (tolerated !== undefined && cause.message.includes(tolerated.message)) return false;
      if (REJECTED.test(cause.message)) throw new CommandFailed(cause.message);
      record.noteUnknown(this.identityOf(key));
      throw cause;
    }
  }
}

/** These fields of a row. Any other that a version of Consul adds would be rejected. */
export function pick<Row, Field extends keyof Row>(row: Row, fields: readonly Field[]): Partial<Pick<Row, Field>> {
  const picked: Partial<Pick<Row, Field>> = {};
  for (const field of fields) picked[field] = row[field];
  return picked;
}

/** Whether two rows differ in one of these fields. A missing field equals an empty one. */
export function differIn<Row>(one: Row | undefined, other: Row, fields: readonly (keyof Row)[]): boolean {
  return fields.some((field) => JSON.stringify(one?.[field] ?? "") !== JSON.stringify(other[field] ?? ""));
}
