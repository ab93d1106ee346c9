import { join } from "node:path";
import { codeOf, formatDuration, messageOf } from "../../base/index.ts";
import { userName } from "../../config/index.ts";
import { partsOf, pieceBytesAt } from "./chunks.ts";
import { Deadline } from "./deadline.ts";
import type { Entry } from "./directory-files.ts";
import type { NameQuery } from "./directory-pages.ts";
import { DirectoryThread, type Steps } from "./directory-thread.ts";
import {
  checkName,
  storeError,
  type Attempt,
  type ListOptions,
  type ObjectBody,
  type ObjectStore,
  type StoredObject,
  type StoreOperation,
} from "./object-store.ts";

const PART_BYTES = 4 * 1024 * 1024;
const TIMEOUT_MS = 60_000;
const CLEAN_UP_MS = 2000;
const SWEEP_EVERY_MS = 3_600_000;
const STATS_PER_STEP = 256;
const NAMES_PER_STEP_MAX = 50_000;
/** Some names yield no object, and each further step reads the whole directory again. */
const SPARE_NAMES = 64;

interface Call extends Attempt {
  readonly signal: AbortSignal | undefined;
}

interface Listing extends Call {
  readonly startAfter: string;
  /** How many more objects the caller takes. */
  readonly wanted: () => number;
}

/** Objects as files below a root, which may be a network mount. The root is never created: the mount may be missing. */
export class DirectoryStore implements ObjectStore {
  readonly #root: string;
  readonly #timeoutMs: number;
  readonly #thread = new DirectoryThread();
  #sweptAt = -Infinity;

  constructor(root: string, timeoutMs = TIMEOUT_MS) {
    this.#root = root;
    this.#timeoutMs = timeoutMs;
  }

  async put(name: string, body: ObjectBody, signal?: AbortSignal): Promise<void> {
    const call = this.#call("put", name, signal);
    await this.#sweep(call);
    // All temporary files lie in the root, where one listing finds the stale ones.
    const file = join(this.#root, `.konsul-${crypto.randomUUID()}.tmp`);
    try {
      let offset = 0;
      for await (const { bytes } of partsOf(body, PART_BYTES, signal)) {
        await this.#step(call, "writePart", file, bytes, offset);
        offset += bytes.length;
      }
      await this.#step(call, "publish", file, this.#root, name);
    } catch (cause) {
      using soon = new Deadline(CLEAN_UP_MS, undefined);
      // If this fails too, a later sweep removes the file.
      await this.#step({ ...call, signal: soon.signal }, "discard", file).catch(() => undefined);
      throw cause;
    }
  }

  async *get(name: string, signal?: AbortSignal): AsyncGenerator<Uint8Array> {
    const call = this.#call("get", name, signal);
    let version: string | undefined;
    for (let offset = 0, size = 1; offset < size;) {
      const { bytes, ...file } = await this.#step(call, "readPart", call.target, offset, pieceBytesAt(offset));
      size = file.sizeBytes;
      version ??= `${size} ${file.modifiedAt}`;
      if (version !== `${size} ${file.modifiedAt}` || (bytes.length === 0 && size > 0))
        throw storeError(call, "other", "it changed while it was read");
      offset += bytes.length;
      yield bytes;
    }
  }

  async list(prefix: string, options: ListOptions = {}): Promise<readonly StoredObject[]> {
    const { startAfter = "", limit = Infinity, signal } = options;
    const objects: StoredObject[] = [];
    const call = { ...this.#call("list", prefix, signal), startAfter, wanted: () => limit - objects.length };
    if (limit > 0) for await (const object of this.#walk(call, prefix)) if (objects.push(object) >= limit) break;
    await this.#requireRoot(call);
    return objects;
  }

  async listDirectories(prefix: string, signal?: AbortSignal): Promise<readonly string[]> {
    const call = { ...this.#call("list", prefix, signal), startAfter: "", wanted: () => Infinity };
    const found: string[] = [];
    for await (const { name, kind } of this.#entries(call, prefix))
      // As in S3, a directory exists only by the objects in it.
      if (kind === "directory" && (await this.#step(call, "hasFiles", join(this.#root, name))))
        found.push(name.slice(prefix.length));
    await this.#requireRoot(call);
    return found;
  }

  async delete(name: string, signal?: AbortSignal): Promise<void> {
    const call = this.#call("delete", name, signal);
    await this.#step(call, "remove", this.#root, name);
    await this.#requireRoot(call);
  }

  async close(): Promise<void> {
    this.#thread.end();
  }

  #call(operation: StoreOperation, name: string, signal: AbortSignal | undefined): Call {
    checkName(operation, name);
    return { operation, target: join(this.#root, name), signal };
  }

  async #sweep(call: Call): Promise<void> {
    if (performance.now() - this.#sweptAt < SWEEP_EVERY_MS) return;
    this.#sweptAt = performance.now();
    await this.#step(call, "removeStaleFiles", this.#root, Date.now());
  }

  /** In the order of the objects' names, in which the directory `a` follows the file `a-b`. */
  async *#walk(call: Listing, prefix: string): AsyncGenerator<StoredObject> {
    const { startAfter } = call;
    // Each sorts before those that were found earlier.
    const directories: string[] = [];
    for await (const entry of this.#entries(call, prefix)) {
      const { name } = entry;
      for (let next = directories.at(-1); next !== undefined && next < name; next = directories.at(-1)) {
        directories.pop();
        yield* this.#walk(call, next);
      }
      if (entry.kind === "directory" && (`${name}/` > startAfter || startAfter.startsWith(`${name}/`)))
        directories.push(`${name}/`);
      if (entry.kind === "file" && name > startAfter)
        yield { name, sizeBytes: entry.sizeBytes, version: entry.version };
    }
    for (const directory of directories.toReversed()) yield* this.#walk(call, directory);
  }

  /** Those of one directory, sorted. */
  async *#entries(call: Listing, prefix: string): AsyncGenerator<Entry & { readonly name: string }> {
    const directory = prefix.slice(0, prefix.lastIndexOf("/") + 1);
    const path = join(this.#root, directory);
    const startAfter = call.startAfter.startsWith(directory) ? call.startAfter.slice(directory.length) : "";
    for (let cursor: string | undefined = ""; cursor !== undefined;) {
      const count = Math.min(call.wanted() + SPARE_NAMES, NAMES_PER_STEP_MAX);
      const query: NameQuery = { prefix: prefix.slice(directory.length), startAfter, cursor, count };
      const names = await this.#step(call, "firstNames", path, query);
      for (let at = 0; at < names.length;) {
        const batch = names.slice(at, at + Math.min(call.wanted(), STATS_PER_STEP));
        at += batch.length;
        for (const entry of await this.#step(call, "entriesOf", path, batch))
          yield { ...entry, name: directory + entry.name };
      }
      cursor = names[count - 1];
    }
  }

  /** A file that is missing proves nothing if the root is missing too. */
  async #requireRoot(call: Call): Promise<void> {
    if ((await this.#step(call, "entryOf", this.#root)).kind !== "directory")
      throw storeError(call, "no-bucket", `the directory ${this.#root} does not exist. Mount or create it`);
  }

  async #step<Step extends keyof Steps>(
    call: Call,
    step: Step,
    ...parameters: Parameters<Steps[Step]>
  ): Promise<ReturnType<Steps[Step]>> {
    using deadline = new Deadline(this.#timeoutMs, call.signal);
    try {
      return await this.#thread.run(step, parameters, deadline.signal);
    } catch (cause) {
      call.signal?.throwIfAborted();
      if (!deadline.signal.aborted) throw await this.#explain(call, cause);
      throw storeError(call, "timeout", `the file system did not respond within ${formatDuration(this.#timeoutMs)}`);
    }
  }

  async #explain(call: Call, cause: unknown): Promise<Error> {
    const code = codeOf(cause);
    if (code === "EACCES" || code === "EPERM")
      return storeError(call, "denied", `permission denied for user ${userName()}`);
    if (code === "EROFS")
      return storeError(call, "denied", "the file system is read-only. With systemd, add it to ReadWritePaths");
    if (code === "ENOSPC" || code === "EDQUOT") return storeError(call, "other", "the file system is full");
    if (code !== "ENOENT" && code !== "ENOTDIR") return storeError(call, "other", messageOf(cause));
    await this.#requireRoot(call);
    return call.operation === "get"
      ? storeError(call, "not-found", "it does not exist")
      : storeError(call, "other", messageOf(cause));
  }
}
