// No call of etcd returns the hash of a password, but its snapshot has them all.
import { closeSync, openSync, readSync, unlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { storedUserOf } from "../../api/etcd/index.ts";
import { entriesOfBucket, type ReadAt } from "./bolt.ts";

const DIGEST_BYTES = 32;

/** The bcrypt hash of each user, in base64; empty if the user has no password. @throws Error */
export async function passwordHashesIn(snapshot: AsyncIterable<Uint8Array>): Promise<ReadonlyMap<string, string>> {
  const path = join(tmpdir(), `konsul-${crypto.randomUUID()}`);
  const descriptor = openSync(path, "wx+", 0o600);
  try {
    // The file gets all of etcd's secrets, so it must not outlive this process.
    unlinkSync(path);
    await download(snapshot, descriptor);
    const users = Array.from(entriesOfBucket(readerOf(descriptor), "authUsers"), ([, value]) => storedUserOf(value));
    return new Map(users.map(({ name, hash }) => [name, hash.toBase64()]));
  } finally {
    closeSync(descriptor);
  }
}

/** Writes all but the digest at the end, and verifies it. */
async function download(snapshot: AsyncIterable<Uint8Array>, descriptor: number): Promise<void> {
  const hasher = new Bun.CryptoHasher("sha256");
  let tail = Buffer.alloc(0);
  for await (const part of snapshot) {
    const bytes = Buffer.concat([tail, part]);
    const content = bytes.subarray(0, -DIGEST_BYTES);
    hasher.update(content);
    writeFileSync(descriptor, content);
    tail = bytes.subarray(content.length);
  }
  if (!hasher.digest().equals(tail)) throw new Error("the snapshot is damaged or cut off: its SHA-256 does not match");
}

function readerOf(descriptor: number): ReadAt {
  return (position, length) => {
    const bytes = Buffer.alloc(length);
    if (readSync(descriptor, bytes, 0, length, position) < length) throw new Error("the snapshot is incomplete");
    return bytes;
  };
}
