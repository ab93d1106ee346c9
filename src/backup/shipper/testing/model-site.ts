import { crc32 } from "../../../base/index.ts";
import { bytesOf } from "../../store/chunks.ts";
import type { MemoryStore } from "../../store/testing/memory-store.ts";
import { storeError, type ObjectStore } from "../../store/object-store.ts";

/** A server's backup settings, which outlive its process. */
export interface Site {
  disk: MemoryStore;
  /** The first encrypts. */
  keys: readonly number[];
}

/** As `EncryptingStore`, without its cost: an object begins with the number of its key and a checksum. */
export function storeAt({ disk, keys }: Site): ObjectStore {
  return {
    put: async (name, body) => {
      const sealed = Buffer.concat([Buffer.alloc(5, keys[0]), await bytesOf(body)]);
      sealed.writeUInt32LE(crc32(sealed.subarray(5)), 1);
      await disk.put(name, sealed);
    },
    get: async function* get(name) {
      const sealed = Buffer.from(await bytesOf(disk.get(name)));
      const attempt = { operation: "get", target: name } as const;
      if (sealed.length < 5 || sealed.readUInt32LE(1) !== crc32(sealed.subarray(5)))
        throw storeError(attempt, "undecryptable", "it is damaged or incomplete");
      if (!keys.includes(sealed[0] ?? 0)) throw storeError(attempt, "wrong-key", "it was encrypted with another key");
      yield sealed.subarray(5);
    },
    list: async (prefix, options) => disk.list(prefix, options),
    listDirectories: async (prefix) => disk.listDirectories(prefix),
    delete: async (name) => disk.delete(name),
    close: async () => undefined,
  };
}
