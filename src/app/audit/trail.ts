import { isObject } from "../../base/index.ts";
import type { AclSubject, Command, KonsulFsm } from "../../fsm/index.ts";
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

export interface AuditFacts extends Partial<Record<SubjectField, string[]>> {
  actor?: AuditActor["actor"];
  subject?: AclSubject;
  login?: AuditLogin;
  /** So many names did not fit into the line. */
  omitted?: number;
}

const NO_SUBJECTS: readonly Subject[] = [];
const WRONG_PASSWORD: AuditLogin = { method: "", result: "invalid_password" };

/** Collects who made one request, and the names of what it changes, from the commands that it writes. */
export class AuditTrail {
  /** The request did not happen. Consul's status 500 does not tell that from an unknown outcome. */
  isRejected = false;
  /** Without repetitions. `isImplied` stays only with a name that the client may not know. */
  #subjects: Subject[] | undefined;
  /** The keys of `#subjects`. Most requests have one name or none, and need no set. */
  #seen: Set<string> | undefined;
  #bytes = 0;
  #omitted = 0;
  #actor: AuditActor | undefined;
  #login: AuditLogin | undefined;
  #isForwarded = false;

  /** Whether the response may have `AUDIT_HEADER`. */
  get isForwarded(): boolean {
    return this.#isForwarded;
  }

  /** A wrong password is a denial, although etcd's API responds to it with 400. */
  get hasWrongPassword(): boolean {
    return this.#login?.result === WRONG_PASSWORD.result;
  }

  /** The header that asks the node to which the request is forwarded for its facts. */
  askForFacts(): [string, string] {
    this.#isForwarded = true;
    return [AUDIT_HEADER, "names"];
  }

  /** Keeps the first identity that is known. The request itself may delete its token, as a logout does. */
  noteCaller(caller: Pick<Caller, "isOff" | "identity">): void {
    this.#actor ??= actorOf(caller);
  }

  /** A name that was noted stays. */
  noteLogin(login: AuditLogin): void {
    this.#login = { ...this.#login, ...login };
  }

  /** `accessor`: that of the user. Undefined: there is no such user, which a client agent does not learn. */
  noteWrongPassword(accessor: string | undefined): void {
    this.noteLogin(WRONG_PASSWORD);
    if (accessor !== undefined) this.#add(["tokens", accessor, true]);
  }

  /** The request is forwarded to this one, which its path need not name. */
  noteDatacenter(name: string): void {
    this.#add(["datacenters", name]);
  }

  /** For `WriteOptions.onWrite`. */
  noteFor(state: KonsulFsm, caller: Pick<Caller, "may" | "isOff" | "identity">): (command: Command) => void {
    this.noteCaller(caller);
    return (command) => {
      for (const subject of subjectsOf(command, state))
        this.#add(subject[2] === true && mayRead(caller, subject) ? [subject[0], subject[1]] : subject);
    };
  }

  /** Takes the facts of the server that has executed the request, from its header. */
  merge(header: string): void {
    const given: unknown = JSON.parse(Buffer.from(header, "base64").toString());
    if (!isObject(given)) return;
    this.#actor ??= readActor(given);
    this.#login ??= readLogin(given);
    this.isRejected = given["rejected"] === true;
    // What was tried here and did not fit is counted there, too.
    this.#omitted = typeof given["omitted"] === "number" ? given["omitted"] : 0;
    for (const field of SUBJECT_FIELDS) {
      const names: readonly unknown[] = Array.isArray(given[field]) ? given[field] : [];
      for (const name of names) this.#add([field, String(name)]);
    }
  }

  /** Adds the facts to a line, after its own fields. */
  complete(line: AuditFacts): void {
    this.#fill(line, this.#subjects ?? NO_SUBJECTS);
  }

  /** The value of `AUDIT_HEADER`. A client agent has proved no more than its client, so it learns no more. */
  header(isForServer = false): string {
    const facts: AuditFacts & { readonly rejected?: true } = this.isRejected ? { rejected: true } : {};
    this.#fill(facts, this.#subjects?.filter(([, , isImplied]) => isForServer || isImplied !== true) ?? NO_SUBJECTS);
    return Buffer.from(JSON.stringify(facts)).toString("base64");
  }

  #fill(facts: AuditFacts, subjects: readonly Subject[]): void {
    if (this.#actor !== undefined) facts.actor = this.#actor.actor;
    if (this.#actor?.subject !== undefined) facts.subject = this.#actor.subject;
    if (this.#login !== undefined) facts.login = this.#login;
    for (const [field, name] of subjects) {
      const names = facts[field];
      if (names === undefined) facts[field] = [name];
      else names.push(name);
    }
    if (this.#omitted > 0) facts.omitted = this.#omitted;
  }

  #add(subject: Subject): void {
    if (this.#subjects !== undefined) {
      this.#seen ??= new Set(this.#subjects.map(keyOf));
      if (this.#seen.has(keyOf(subject))) return;
    }
    const bytes = this.#bytes + Buffer.byteLength(JSON.stringify(subject[1])) + 1;
    if (bytes > NAMES_BYTES_MAX) {
      this.#omitted += 1;
      return;
    }
    this.#bytes = bytes;
    this.#seen?.add(keyOf(subject));
    if (this.#subjects === undefined) this.#subjects = [subject];
    else this.#subjects.push(subject);
  }
}

function keyOf([field, name]: Subject): string {
  return `${field} ${name}`;
}

function mayRead(caller: Pick<Caller, "may">, [field, exact]: Subject): boolean {
  return caller.may({ resource: field === "keys" ? "kv" : "service", capability: "read", scope: { exact } });
}
