import { expect, test } from "bun:test";
import { idWord, instanceFilter } from "./instance-filter.ts";

const instance = {
  service: "web-shop",
  id: "first",
  address: "10.0.0.1",
  port: 80,
  machine: "host-1",
  status: "critical",
  tags: ["http", "V2"],
  meta: { zone: "a", url: "http://a?b=c" },
};

test.each([
  ["", true],
  ["SHOP", true],
  ["tag:v2", true],
  ["tag:v", false],
  ["web tag:http zone=a", true],
  ["web tag:grpc", false],
  ["=a", false],
  ["status:critical", true],
  ["Shop FIRST 0.1:80 host-1", true],
  ["zone=b", false],
  ["url=http://a?b=c rack=", true],
  ["status:passing", false],
])("the filter %p matches: %p", (filter, isFound) => {
  expect(instanceFilter(filter)(instance)).toBe(isFound);
});

test("an ID selects one instance, and a status all that have it", () => {
  const ids = ["10.0.0.1", "10.0.0.12", "a b", "a%20b", "A b", "a=b"];
  const statusOf = (id) => (id.startsWith("10") ? "critical" : "passing");
  const instances = ids.map((id) => ({
    service: "web",
    id,
    address: id,
    port: 80,
    machine: "",
    status: statusOf(id),
    tags: [],
    meta: {},
  }));
  const found = (filter) => instances.filter(instanceFilter(filter)).map(({ id }) => id);
  expect(ids.map((id) => found(idWord(id)))).toEqual(ids.map((id) => [id]));
  expect(found("status:critical")).toEqual(ids.slice(0, 2));
});
