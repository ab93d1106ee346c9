import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "bun:test";
import { joinTokens } from "./join-tokens.ts";

test("join tokens are read anew, and stay as they were while their file is empty or away", () => {
  const folder = mkdtempSync(join(tmpdir(), "konsul-tokens-"));
  const joinTokenFile = join(folder, "tokens");
  const warnings: string[] = [];
  let poll;
  const polls = { follow: (_, read, take) => (poll = () => take(read())) };
  const current = joinTokens({ joinTokens: ["given"], joinTokenFile }, polls, (why) => void warnings.push(why));
  const tokens = () => {
    poll();
    return current();
  };

  // Before the file exists it must not admit any node, as an empty list would admit all of them.
  expect(tokens()).toEqual(["given", expect.stringMatching(/^[0-9a-f-]{36}$/)]);
  writeFileSync(joinTokenFile, "new\n old \n\n");
  expect(tokens()).toEqual(["given", "new", "old"]);
  writeFileSync(joinTokenFile, "");
  expect(tokens()).toEqual(["given", "new", "old"]);
  rmSync(folder, { recursive: true });
  expect(tokens()).toEqual(["given", "new", "old"]);
  expect(tokens()).toEqual(["given", "new", "old"]);

  expect(warnings).toEqual([
    expect.stringContaining("there is no such file"),
    undefined,
    expect.stringContaining("no token"),
    expect.stringContaining("there is no such file"),
  ]);
});
