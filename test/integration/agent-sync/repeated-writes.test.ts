import { expect, test } from "bun:test";
import { createPrng } from "../../../src/base/index.ts";
import { World } from "./world.ts";

test.each([
  { request: "PUT /services/web/maintenance?enable=true" },
  { request: "PUT /v1/agent/service/maintenance/web?enable=true" },
  { request: "PUT /v1/agent/service/register", body: { Name: "db", Port: 1 } },
])("$request is pending also if it repeats a request in flight", async ({ request, body }) => {
  using world = new World(createPrng(1));
  await world.register("web", 1);
  await world.pass(10_000);
  for (const server of world.cluster.servers) server.isHung = true;
  const responses = await Promise.all([world.call(request, body), world.call(request, body)]);
  const pending = responses.map(({ status, headers }) => [status, headers.get("x-konsul-pending")]);
  expect(pending).toEqual([
    [200, "true"],
    [200, "true"],
  ]);
});
