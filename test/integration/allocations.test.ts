// A feature must not slow the frequent operations unnoticed. Raise a budget only on purpose, or for a new release of Bun.
import { join } from "node:path";
import { expect, test } from "bun:test";
import { STEADY } from "../bench/environment.ts";

/**
 * Objects per operation, 5 to 15 % above the count: on a busy machine, the timers of a server add more to its requests.
 * `test/bench/allocations.ts` says what each operation includes.
 */
const BUDGETS = {
  "log-write": 36,
  "log-etcd-put": 68,
  write: 156,
  read: 55,
  "consistent-read": 97,
  "etcd-put": 206,
  "acl-write": 178,
  "acl-consistent-read": 128,
  "acl-etcd-put": 252,
  "audited-write": 204,
  "audited-consistent-read": 130,
};

test("a write, a read and an etcd put stay within their budgets of allocations", async () => {
  const script = join(import.meta.dir, "../bench/allocations.ts");
  const counts = await Bun.$`${process.execPath} ${script}`.env({ ...process.env, ...STEADY }).json();
  expect(Object.keys(counts)).toEqual(Object.keys(BUDGETS));
  // Far below a budget, either the count has failed or the budget should fall.
  const outside = Object.entries(BUDGETS).filter(
    ([name, budget]) => counts[name] > budget || counts[name] < budget * 0.8,
  );
  expect(outside.map(([name, budget]) => `${name}: ${counts[name]} objects, budget ${budget}`)).toEqual([]);
});
