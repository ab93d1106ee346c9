import { expect, test } from "bun:test";
import { checkKeyText } from "./check-row.ts";
import { endedMaintenance } from "./ended-maintenance.ts";

const OF_NODE = { node: "Host-1", service: "", instance: "" };
const OF_INSTANCE = { node: "Host-1", service: "web", instance: "web-1" };

test.each([
  [OF_NODE, "_node_maintenance", { node: "host-1" }],
  [OF_NODE, "disk", undefined],
  [OF_INSTANCE, "_service_maintenance:web-1", { service: "web", instance: "web-1" }],
  [OF_INSTANCE, "service:web-1", undefined],
])("only the deletion of a maintenance ends one: %j, %s", (place, id, subject) => {
  const key = checkKeyText({ ...place, id });
  expect(endedMaintenance({ key, row: undefined })).toEqual(subject);
  expect(endedMaintenance({ key, row: { ...place, id } })).toBeUndefined();
});
