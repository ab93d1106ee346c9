import { expect, mock, test } from "bun:test";
import { instanceInput, registryScope } from "../../fsm/index.ts";
import { endpointOf, Endpoints } from "./endpoints.ts";

test.each([
  [["web"], 1],
  [[], 2],
])("a service stays cached only while it is in the catalog: %j", (names, readCount) => {
  let notify;
  const registry = {
    onChange: (listener) => void (notify = listener),
    instancesOf: mock(() => []),
    instance: () => undefined,
    serviceNamesLike: () => names,
  };
  const endpoints = new Endpoints(registry, () => true);
  endpoints.of("web");
  const marks = new Map([[registryScope.service("web").registry, "rows"]]);
  notify({ marks, instances: [{ key: "web\0web-1" }], checks: [], isReset: false });
  endpoints.of("web");
  expect(registry.instancesOf).toHaveBeenCalledTimes(readCount);
});

test("a row that was stored with only Ports has their default port", () => {
  const extra = JSON.stringify({ Ports: [{ Port: 81 }, { Port: 82, Default: true }] });
  const instance = instanceInput("web", { address: "10.0.0.1", extra });
  expect(endpointOf({ instance, node: { name: "host" }, status: "passing" }).port).toBe(82);
});
