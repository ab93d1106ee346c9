import { isObject } from "../../base/index.ts";
import type { Command, KonsulFsm } from "../../fsm/index.ts";
import type { ApiRequest } from "../api-request.ts";
import type { Caller } from "../caller.ts";
import { actorOf, readActor, readLogin, type AuditActor, type AuditLogin } from "./actor.ts";
import { SUBJECT_FIELDS, subjectsOf, type Subject, type SubjectField } from "./subjects.ts";

/**
 * In a forwarded request: the sender keeps an audit log. In the response: the facts for its line, as JSON in base64.
 * The sender removes it.
 */
export const AUDIT_HEADER = "x-konsul-audit";

/** Of all names in one line, as JSON. In base64 they fit into a header between nodes. */
const NAMES_BYTES_MAX = 32 * 1024;

/** `omitted`: so many names did not fit into the line. */
type AuditNames = Partial<Record<SubjectField, readonly string[]>> & { readonly omitted?: number };

export type AuditFacts = Partial<AuditActor> & { readonly login?: AuditLogin } & AuditNames;

const TRAILS = new WeakMap<ApiRequest, AuditTrail>();

/** Collects who made one request, and the names of what it changes, from the commands that it writes. */
export class AuditTrail {
  /** By field and name: whether the client may know the name. */
  readonly #names = new Map<SubjectField, Map<string, boolean>>();
  #bytes = 0;
  #omitted = 0;
  #actor: AuditActor | undefined;
  #login: AuditLogin | undefined;

  /** Undefined: nobody audits this request. */
  static of(request: ApiRequest): AuditTrail | undefined {
    return TRAILS.get(request);
  }

  /** From now on, the writes of this request are noted here. */
  follow(request: ApiRequest): void {
    TRAILS.set(request, this);
  }

  /** Keeps the first identity that is known. The request itself may delete its token, as a logout does. */
  noteCaller(caller: Pick<Caller, "isOff" | "identity">): void {
    this.#actor ??= actorOf(caller);
  }

  /** A name that was noted stays. */
  noteLogin(login: AuditLogin): void {
    this.#login = { ...this.#login, ...login };
  }

  /** For `WriteOptions.onWrite`. Without a caller, ACLs are disabled. */
  noteFor(state: KonsulFsm, caller?: Pick<Caller, "may" | "isOff" | "identity">): (command: Command) => void {
    if (caller !== undefined) this.noteCaller(caller);
    const mayKnow = ([field, exact, isImplied]: Subject): boolean =>
      isImplied !== true ||
      caller?.may({ resource: field === "keys" ? "kv" : "service", capability: "read", scope: { exact } }) !== false;
    return (command) => {
      for (const subject of subjectsOf(command, state)) this.#add(subject, mayKnow(subject));
    };
  }

  /** Takes the facts of the server that has executed the request, from its header. */
  merge(header: string): void {
    const given: unknown = JSON.parse(Buffer.from(header, "base64").toString());
    if (!isObject(given)) return;
    this.#actor ??= readActor(given);
    this.#login ??= readLogin(given);
    // What was tried here and did not fit is counted there, too.
    this.#omitted = typeof given["omitted"] === "number" ? given["omitted"] : 0;
    for (const field of SUBJECT_FIELDS) {
      const names: readonly unknown[] = Array.isArray(given[field]) ? given[field] : [];
      for (const name of names) this.#add([field, String(name)], true);
    }
  }

  facts(): AuditFacts {
    return this.#select(() => true);
  }

  /** The value of `AUDIT_HEADER`. A client agent has proved no more than its client, so it learns no more. */
  header(): string {
    return Buffer.from(JSON.stringify(this.#select((mayKnow) => mayKnow))).toString("base64");
  }

  #select(isWanted: (mayKnow: boolean) => boolean): AuditFacts {
    const fields = [...this.#names].map(
      ([field, names]) => [field, [...names].flatMap(([name, mayKnow]) => (isWanted(mayKnow) ? [name] : []))] as const,
    );
    return {
      ...this.#actor,
      ...(this.#login && { login: this.#login }),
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
