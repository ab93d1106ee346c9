import { expect, test } from "bun:test";
import { bootstrapFindings } from "./bootstrap-findings.ts";

test.each([
  [{ bootstrapExpect: 1 }, 1, []],
  [{ bootstrapExpect: 1 }, 2, ["raft.bootstrap_expect"]],
  [{ bootstrapExpect: 3 }, 5, []],
  [{ bootstrapExpect: 3 }, 7, ["raft.bootstrap_expect"]],
  [{ isBootstrap: true }, 1, []],
  [{ isBootstrap: true, joinAddresses: ["a:1"] }, 3, ["raft.bootstrap"]],
  [{ isBootstrap: true, joinAddresses: ["a:1", "b:1"] }, 3, []],
  [{}, 3, []],
])("%j among %d voters is reported as %j", (settings, count, reported) => {
  const raft = { isBootstrap: false, bootstrapExpect: 0, joinAddresses: [], advertiseAddress: "a:1", ...settings };
  const voters = Array.from({ length: count }, (_, at) => `s${at}`);
  expect(bootstrapFindings(raft, { voters }).map(({ setting }) => setting)).toEqual(reported);
});
