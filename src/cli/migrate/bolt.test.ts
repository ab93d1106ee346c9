import { readdirSync, readlinkSync, statSync } from "node:fs";
import { expect, test } from "bun:test";
import { damage, forSeeds, randomBytes } from "../../../test/fuzz.ts";
import { entriesOfBucket } from "./bolt.ts";
import { passwordHashesIn } from "./etcd-snapshot.ts";

const u64 = (value: number) => Buffer.from(BigUint64Array.of(BigInt(value)).buffer);
const u32 = (...values: number[]) => Buffer.from(Uint32Array.from(values).buffer);
const header = (kind: number, count: number) => Buffer.concat([u64(0), u32(kind + (count << 16), 0)]);

function leafOf(entries) {
  let position = entries.length * 16;
  const elements = entries.map(([key, value], at) => {
    const element = u32(0, position - at * 16, key.length, value.length);
    position += key.length + value.length;
    return element;
  });
  return Buffer.concat([header(2, entries.length), ...elements, ...entries.flat()]);
}

/** A database whose trees have random shapes. The bucket `key` lies beyond the returned bytes. */
function databaseOf(random, buckets: Record<string, [Buffer, Buffer][]>) {
  const pageBytes = random.pick([512, 4096]);
  const pages = [Buffer.alloc(pageBytes), Buffer.alloc(pageBytes)];
  const store = (page: Buffer) => {
    const id = pages.reduce((sum, one) => sum + one.length / pageBytes, 0);
    const count = Math.ceil(page.length / pageBytes);
    page.writeUInt32LE(count - 1, 12);
    pages.push(Buffer.concat([page], count * pageBytes));
    return id;
  };
  const treeOf = (entries): number => {
    if (entries.length < 2 || random.pick([true, false, false])) return store(leafOf(entries));
    const middle = random.pick([1, entries.length >> 1, entries.length - 1]);
    const children = [entries.slice(0, middle), entries.slice(middle)].map(treeOf);
    return store(Buffer.concat([header(1, 2), ...children.flatMap((id) => [u32(0, 0), u64(id)])]));
  };
  const roots = Object.entries(buckets).map(([name, entries]) => [
    Buffer.from(name),
    Buffer.concat(random.pick([true, false]) ? [u64(0), u64(0), leafOf(entries)] : [u64(treeOf(entries)), u64(0)]),
  ]);
  const root = treeOf([...roots, [Buffer.from("key"), Buffer.concat([u64(2 ** 30), u64(0)])]]);
  Buffer.concat([header(4, 0), u32(0xed0cdaed, 2, pageBytes, 0), u64(root)]).copy(pages[0]);
  return Buffer.concat(pages);
}

function entriesOf(random): [Buffer, Buffer][] {
  const value = () => randomBytes(random, random.pick([0, 60, 5000]));
  return Array.from({ length: random.pick([0, 1, 7, 40]) }, (_, at) => [Buffer.from(`user-${at}`), value()]);
}

function readerOf(file: Buffer) {
  return (position: number, length: number) => {
    if (position + length > file.length) throw new Error("the snapshot is incomplete");
    return file.subarray(position, position + length);
  };
}

test("a bucket is read whole in any shape, without a look at the keys' bucket", async () => {
  await forSeeds(100, (random) => {
    const buckets = { auth: entriesOf(random), authUsers: entriesOf(random), authUsersToo: entriesOf(random) };
    const read = readerOf(databaseOf(random, buckets));
    for (const [name, entries] of Object.entries({ ...buckets, none: [] }))
      expect([...entriesOfBucket(read, name)]).toEqual(entries);
  });
});

test("a damaged database gives entries or an error that names the snapshot", async () => {
  await forSeeds(300, (random) => {
    const file = databaseOf(random, { authUsers: entriesOf(random).map(([key]) => [key, key]) });
    try {
      Array.from(entriesOfBucket(readerOf(damage(random, file)), "authUsers"));
    } catch (cause) {
      expect(cause.message).toStartWith("the snapshot ");
    }
  });
});

const field = (number: number, bytes: Buffer) => Buffer.concat([Buffer.of(number * 8 + 2, bytes.length), bytes]);
const userOf = (name: string, ...more: Buffer[]): [Buffer, Buffer] => [
  Buffer.from(name),
  Buffer.concat([field(1, Buffer.from(name)), field(2, Buffer.from("hash")), ...more]),
];

test("a snapshot is read from a private file without a name, and only if its digest matches", async () => {
  await forSeeds(10, async (random) => {
    const file = databaseOf(random, { authUsers: [userOf("app"), userOf("probe", field(4, Buffer.of(8, 1)))] });
    const whole = Buffer.concat([file, Bun.SHA256.hash(file)]);
    const size = random.pick([7, 1000]);
    const read = async (bytes: Buffer) =>
      passwordHashesIn(
        (async function* () {
          expect(unlinkedModes()).toEqual([0o600]);
          for (let at = 0; at < bytes.length; at += size) yield bytes.subarray(at, at + size);
        })(),
      ).catch(({ message }) => message);
    expect(await read(whole)).toEqual(new Map(Object.entries({ app: btoa("hash"), probe: "" })));
    for (const broken of [file, whole.subarray(0, 5), whole.with(600, whole[600] ^ 1)])
      expect(await read(Buffer.from(broken))).toContain("SHA-256");
    expect(unlinkedModes()).toEqual([]);
  });
});

function unlinkedModes() {
  return readdirSync("/proc/self/fd").flatMap((name) => {
    const link = `/proc/self/fd/${name}`;
    const stats = statSync(link, { throwIfNoEntry: false });
    return stats && /\/konsul-[\da-f-]{36} \(deleted\)$/.test(readlinkSync(link)) ? [stats.mode & 0o777] : [];
  });
}
