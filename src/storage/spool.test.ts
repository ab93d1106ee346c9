import { afterAll, expect, test } from "bun:test";
import { randomBytes } from "node:crypto";
import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Spool } from "./spool.ts";

const directory = mkdtempSync(join(tmpdir(), "konsul-spool-"));
const PARTS = Array.from({ length: 20 }, (_, at) => randomBytes(1_000_000 + at));

afterAll(() => rmSync(directory, { recursive: true }));

test.each([
  ["a disk with room", { directory, reserveBytes: 0 }, 2],
  ["a full disk", { directory, reserveBytes: Infinity }, 20],
  ["no disk", undefined, 20],
])("it returns what was added, and leaves no file: %s", async (_, disk, heldCount) => {
  const spool = new Spool(disk, () => heldCount === 2);
  for (const part of PARTS) expect(await spool.add(part)).toBe(true);
  const read = await Array.fromAsync(spool.read());
  expect(readdirSync(directory)).toEqual([]);
  await spool.close();
  expect(Buffer.concat(read).equals(Buffer.concat(PARTS))).toBe(true);
  expect(spool.size).toBe(Buffer.concat(PARTS).length);
  expect(read.filter((part) => PARTS.includes(part))).toHaveLength(heldCount);
});

test.each([{ directory, reserveBytes: Infinity }, undefined])("it fails when the memory is full too", async (disk) => {
  const spool = new Spool(disk, () => spool.size > 15_000_000);
  for (const part of PARTS.slice(0, 14)) expect(await spool.add(part)).toBe(true);
  expect(await spool.add(PARTS[14])).toBe(false);
});
