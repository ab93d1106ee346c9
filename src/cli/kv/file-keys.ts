// Which keys correspond to files. Export and sync share this rule, so a sync never prunes what an export left out.
import { canonicalKey, keyBytes } from "../../base/index.ts";
import type { Client } from "../agent-api/client.ts";
import { LABEL } from "../lock/label.ts";
import { isLastRun } from "../lock/once-per.ts";
import { withProgress } from "../terminal/progress.ts";
import type { Skipped } from "./bulk-change.ts";
import { holderOf } from "./entry.ts";
import { currentKeys, semaphoreOf } from "./restore-plan.ts";

type Fields = Readonly<Record<string, unknown>>;

const NAME_BYTES_MAX = 255;
/** Linux allows 4,096, and the rest is for the directory's own path. */
const PATH_BYTES_MAX = 3072;

export interface FileKeys {
  /** As the API lists them, by key. */
  readonly keys: ReadonlyMap<string, Fields>;
  readonly skipped: readonly Skipped[];
  /** The keys of `skipped`, in the form of `keys`. */
  readonly leftAlone: ReadonlyMap<string, Fields>;
  /** Those of `keys` that are also the directory of another one, such as `a` beside `a/b`. */
  readonly parents: ReadonlySet<string>;
}

/** `app` means `app/`, which does not match `app2/`. */
export function directoryPrefix(given: string): string {
  return canonicalKey(given === "" || given.endsWith("/") ? given : `${given}/`);
}

/** @throws CommandFailed */
export async function readFileKeys(client: Client, prefix: string): Promise<FileKeys> {
  const [keys, leftAlone] = [new Map<string, Fields>(), new Map<string, Fields>()];
  const skipped: Skipped[] = [];
  const read = async (): Promise<void> => {
    for await (const fields of currentKeys(client, prefix)) {
      const key = String(fields["key"]);
      const holder = holderOf(fields) ?? semaphoreOf(fields["flags"]) ?? lockRecordOf(key, fields["value"]);
      const reason = holder ?? ("expires" in fields ? "ttl" : pathProblem(key.slice(prefix.length)));
      (reason === undefined ? keys : leftAlone).set(key, fields);
      if (reason !== undefined) skipped.push({ key, reason });
    }
  };
  await withProgress(() => `Reading: ${keys.size} keys`, read);
  return {
    keys,
    skipped,
    leftAlone,
    parents: new Set([...keys.keys()].flatMap(directoriesOf).filter((one) => keys.has(one))),
  };
}

/** `a` and `a/b` for `a/b/c`. */
export function directoriesOf(path: string): readonly string[] {
  return Array.from(path.matchAll(/\//g), ({ index }) => path.slice(0, index));
}

/** `konsul lock` leaves keys that no session holds. Without its last run, a job would run twice in a period. */
function lockRecordOf(key: string, value: unknown): "lock_record" | undefined {
  return typeof value === "string" && (isLastRun(key, value) || LABEL.test(value)) ? "lock_record" : undefined;
}

function pathProblem(path: string): "file_name" | "dot_file" | undefined {
  const [bytes, names] = [keyBytes(path), path.split("/")];
  const hasBadName = names.some((name) => ["", ".", ".."].includes(name) || keyBytes(name).length > NAME_BYTES_MAX);
  if (hasBadName || bytes.includes(0) || bytes.length > PATH_BYTES_MAX) return "file_name";
  return names.some((name) => name.startsWith(".")) ? "dot_file" : undefined;
}
