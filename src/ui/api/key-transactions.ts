import { list, number, object, or } from "./decode.ts";
import { requestJson, RequestError, withQuery } from "./request.ts";

/** What a key holds. A value that is no text is in base64. */
export interface Content {
  readonly value?: string | null;
  readonly value_base64?: string;
  /** Digits: they may be larger than a number of JavaScript holds. */
  readonly flags: string;
  /** Such as `60s`. It starts again when the key is written. */
  readonly ttl?: string | undefined;
}

export interface Change {
  readonly key: string;
  /** The index that the key must still have; 0: it must not exist. */
  readonly index: number;
  /** Undefined: there was no key. */
  readonly was: Content | undefined;
  /** Undefined: the key is deleted. */
  readonly now: Content | undefined;
  /** The undo leaves it out. */
  readonly isFinal?: boolean;
}

/** Gives all keys back what they had, unless somebody changed them since. */
export type UndoFunction = () => Promise<unknown>;

/** Each change takes two operations, of which a transaction has room for 128. So two changes that belong together do. */
const CHANGES_MAX = 64;
const CHARACTERS_MAX = 256 * 1024;
const DONE = object({ modify_index: number });
const ERRORS = or(list(object({ operation: number })), []);

/**
 * Changes keys that are still as they were, many in one transaction: each is done whole or not at all. `done` names what
 * was done. @throws Problem that says how much was done
 */
export async function changeKeys(changes: readonly Change[], done: string): Promise<UndoFunction> {
  const back: Change[] = [];
  for (let count = 0; count < changes.length;) {
    const part = partAt(changes, count);
    const { modify_index: index } = await write(part).catch((cause: unknown) => {
      throw new RequestError("partial", `${count} of ${changes.length} keys were ${done}, then: ${why(cause, part)}`);
    });
    for (const { key, was, now, isFinal = false } of part)
      if (!isFinal) back.push({ key, index: now === undefined ? 0 : index, was: now, now: was });
    count += part.length;
  }
  return async () => changeKeys(back.toReversed(), "put back");
}

/** The changes of one request. A transaction has no TTLs, so a key with one goes alone. */
function partAt(changes: readonly Change[], from: number): readonly Change[] {
  const part: Change[] = [];
  let size = 0;
  for (const change of changes.slice(from, from + CHANGES_MAX)) {
    if (change.now?.ttl !== undefined) return part.length === 0 ? [change] : part;
    part.push(change);
    size += operationOf(change).length;
    if (size >= CHARACTERS_MAX) break;
  }
  return part;
}

async function write(part: readonly Change[]): Promise<ReturnType<typeof DONE>> {
  const [first] = part;
  if (first?.now?.ttl !== undefined) {
    const { value, value_base64: encoded = "", flags, ttl } = first.now;
    const bytes = value ?? Uint8Array.from(atob(encoded), (byte) => byte.charCodeAt(0));
    const body = new Blob([bytes], { type: "application/octet-stream" });
    return requestJson(withQuery("/kv", { key: first.key, flags, ttl, cas: first.index }), DONE, { method: "PUT", body });
  }
  const operations = part.flatMap((change) => [
    JSON.stringify({ op: "check-index", key: change.key, index: change.index }),
    operationOf(change),
  ]);
  const body = new Blob([`{"operations":[${operations.join(",")}]}`], { type: "application/json" });
  return requestJson("/kv/txn", DONE, { method: "POST", body });
}

function operationOf({ key, now }: Change): string {
  if (now === undefined) return JSON.stringify({ op: "delete", key });
  const { value, value_base64, flags } = now;
  const content = typeof value === "string" ? { op: "set", key, value } : { op: "set", key, value_base64 };
  return `${JSON.stringify(content).slice(0, -1)},"flags":${flags}}`;
}

function why(cause: unknown, part: readonly Change[]): string {
  if (!(cause instanceof RequestError) || !["conflict", "cas_conflict"].includes(cause.code))
    return String(cause instanceof Error ? cause.message : cause);
  const [first] = ERRORS(cause.fields["errors"], "the errors");
  const change = part[Math.floor((first?.operation ?? 0) / 2)];
  return `${change?.key ?? "a key"} ${change?.index === 0 ? "is there already" : "has changed meanwhile"}`;
}
