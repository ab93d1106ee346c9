import { expect, mock, test } from "bun:test";
import { registryScope } from "../../fsm/index.ts";
import { Endpoints } from "./endpoints.ts";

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
