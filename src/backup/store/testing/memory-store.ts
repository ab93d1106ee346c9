import { bytesOf } from "../chunks.ts";
import {
  byName,
  checkName,
  storeError,
  type ListOptions,
  type ObjectBody,
  type ObjectStore,
  type StoredObject,
} from "../object-store.ts";

const versions = new WeakMap<Uint8Array, string>();
let lastVersion = 0;

/** A change of the bytes in place keeps it, as when a disk decays. */
function versionOf(bytes: Uint8Array): string {
  const version = versions.get(bytes) ?? String(++lastVersion);
  versions.set(bytes, version);
  return version;
}

/** For tests, which may read and change `objects`. */
export class MemoryStore implements ObjectStore {
  readonly objects = new Map<string, Uint8Array>();

  async put(name: string, body: ObjectBody, signal?: AbortSignal): Promise<void> {
    checkName("put", name);
    this.objects.set(name, await bytesOf(body, signal));
  }

  async *get(name: string, signal?: AbortSignal): AsyncGenerator<Uint8Array> {
    signal?.throwIfAborted();
    const bytes = this.objects.get(name);
    if (bytes === undefined) throw storeError({ operation: "get", target: name }, "not-found", "it does not exist");
    yield Uint8Array.from(bytes);
  }

  async list(prefix: string, { startAfter = "", limit, signal }: ListOptions = {}): Promise<readonly StoredObject[]> {
    signal?.throwIfAborted();
    return [...this.objects]
      .filter(([name]) => name.startsWith(prefix) && name > startAfter)
      .map(([name, bytes]) => ({ name, sizeBytes: bytes.length, version: versionOf(bytes) }))
      .toSorted(byName)
      .slice(0, limit);
  }

  async listDirectories(prefix: string, signal?: AbortSignal): Promise<readonly string[]> {
    const objects = await this.list(prefix, { signal });
    const names = objects.flatMap(({ name }) => name.slice(prefix.length).split("/").slice(0, -1).slice(0, 1));
    return [...new Set(names)].toSorted();
  }

  async delete(name: string, signal?: AbortSignal): Promise<void> {
    signal?.throwIfAborted();
    this.objects.delete(name);
  }

  async close(): Promise<void> {}
}
