import { isObject } from "../../base/index.ts";
import type { Command, KonsulFsm } from "../../fsm/index.ts";
import type { ApiRequest } from "../api-request.ts";
import type { Caller } from "../caller.ts";
import { SUBJECT_FIELDS, subjectsOf, type Subject, type SubjectField } from "./subjects.ts";

/**
 * In a forwarded request: the sender keeps an audit log. In the response: the names for its line, as JSON in base64.
 * The sender removes it.
 */
export const AUDIT_HEADER = "x-konsul-audit";

/** Of all names in one line, as JSON. In base64 they fit into a header between nodes. */
const NAMES_BYTES_MAX = 32 * 1024;

/** `omitted`: so many names did not fit into the line. */
export type AuditNames = Partial<Record<SubjectField, readonly string[]>> & { readonly omitted?: number };

const TRAILS = new WeakMap<ApiRequest, AuditTrail>();

/** Collects the names of what one request changes, from the commands that it writes. */
export class AuditTrail {
  /** By field and name: whether the client may know the name. */
  readonly #names = new Map<SubjectField, Map<string, boolean>>();
  #bytes = 0;
  #omitted = 0;

  /** Undefined: nobody audits this request. */
  static of(request: ApiRequest): AuditTrail | undefined {
    return TRAILS.get(request);
  }

  /** From now on, the writes of this request are noted here. */
  follow(request: ApiRequest): void {
    TRAILS.set(request, this);
  }

  /** For `WriteOptions.onWrite`. Without a caller, ACLs are disabled. */
  noteFor(state: KonsulFsm, caller?: Pick<Caller, "may">): (command: Command) => void {
    const mayKnow = ([field, exact, isImplied]: Subject): boolean =>
      isImplied !== true ||
      caller?.may({ resource: field === "keys" ? "kv" : "service", capability: "read", scope: { exact } }) !== false;
    return (command) => {
      for (const subject of subjectsOf(command, state)) this.#add(subject, mayKnow(subject));
    };
  }

  /** Takes the names of the server that has executed the request, from its header. */
  merge(header: string): void {
    const given: unknown = JSON.parse(Buffer.from(header, "base64").toString());
    if (!isObject(given)) return;
    // What was tried here and did not fit is counted there, too.
    this.#omitted = typeof given["omitted"] === "number" ? given["omitted"] : 0;
    for (const field of SUBJECT_FIELDS) {
      const names: readonly unknown[] = Array.isArray(given[field]) ? given[field] : [];
      for (const name of names) this.#add([field, String(name)], true);
    }
  }

  names(): AuditNames {
    return this.#select(() => true);
  }

  /** The value of `AUDIT_HEADER`. A client agent has proved no more than its client, so it learns no more. */
  header(): string {
    return Buffer.from(JSON.stringify(this.#select((mayKnow) => mayKnow))).toString("base64");
  }

  #select(isWanted: (mayKnow: boolean) => boolean): AuditNames {
    const fields = [...this.#names].map(
      ([field, names]) => [field, [...names].flatMap(([name, mayKnow]) => (isWanted(mayKnow) ? [name] : []))] as const,
    );
    return {
      ...Object.fromEntries(fields.filter(([, names]) => names.length > 0)),
      ...(this.#omitted === 0 ? {} : { omitted: this.#omitted }),
    };
  }

  #add([field, name]: Subject, mayKnow: boolean): void {
    const names = this.#names.get(field) ?? new Map<string, boolean>();
    if (names.has(name)) return;
    const bytes = this.#bytes + Buffer.byteLength(JSON.stringify(name)) + 1;
    if (bytes > NAMES_BYTES_MAX) this.#omitted += 1;
    else {
      this.#bytes = bytes;
      this.#names.set(field, names.set(name, mayKnow));
    }
  }
}
