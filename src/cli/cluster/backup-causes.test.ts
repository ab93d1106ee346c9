import { expect, test } from "bun:test";
import { backupCauses } from "./backup-causes.ts";

test.each([
  ["file:///var/backups/", "/var/backups"],
  ["s3://bucket/konsul", "s3://bucket/konsul"],
])("one cause is one sentence, whichever object of %s each server has tried", (url, root) => {
  const problems = [
    { server: "b", message: `Cannot write ${root}/probe-${crypto.randomUUID()}.age: permission denied` },
    { server: "b", message: `Cannot write ${root}/2027-1/snapshots/23.konsul.age: permission denied` },
    { server: "a", message: `Cannot list ${root}/probe-${crypto.randomUUID()}: permission denied` },
    { server: "c", message: `Cannot write ${root}/probe-${crypto.randomUUID()}: the file system is full` },
  ];
  expect(backupCauses({ url, problems })).toEqual([
    `Cannot write ${root}: permission denied (on a, b)`,
    `Cannot write ${root}: the file system is full (on c)`,
  ]);
});
