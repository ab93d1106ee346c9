import { expect, test } from "bun:test";
import { link, startDatacenter } from "../linked.ts";

test("a rejection at the limit of a link is logged and counted", async () => {
  const [east, west] = [await startDatacenter("east", { "limits.max_watchers": 1 }), await startDatacenter("west")];
  await link(east, west);
  await west.call("PUT /v1/kv/k", "1");
  const index = (await west.call("GET /v1/kv/k")).headers.get("x-consul-index");
  const watches = [1, 2].map(async () => east.call(`GET /v1/kv/k?dc=west&index=${index}`));
  expect((await Promise.race(watches)).text).toContain("limits.max_watchers");
  await west.call("PUT /v1/kv/k", "2");
  await Promise.all(watches);
  expect(east.log()).toMatch(/Rejected a caller.*127\.0\.0\.1.*west.*limits\.max_watchers/);
  expect((await east.call("GET /metrics")).text).toContain('rejections_total{port="http",limit="streams"} 1');
});
