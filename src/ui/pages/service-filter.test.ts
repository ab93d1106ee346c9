import { expect, test } from "bun:test";
import { instanceFilter } from "./instance-filter.ts";
import { idWord, serviceFilter, wordsOf } from "./service-filter.ts";

const service = { name: "web-shop", tags: ["http", "V2"], status: "critical", state: "hurt" };

test.each([
  ["", true],
  ["SHOP", true],
  ["tag:v2", true],
  ["tag:v", false],
  ["web tag:http zone=a", true],
  ["web tag:grpc", false],
  ["=a", false],
  ["status:critical", true],
  ["Shop status:Degraded", true],
  ["status:passing", false],
])("the filter %p matches by name and tag: %p", (filter, isFound) => {
  expect(serviceFilter(wordsOf(filter))(service)).toBe(isFound);
});

test("metadata is for the server, once it has a value", () => {
  expect(wordsOf("zone=a url=http://a?b=c web rack= tag:x").meta).toEqual(["zone:a", "url:http://a?b=c"]);
});

test("an ID selects one instance, and a status all that have it", () => {
  const ids = ["10.0.0.1", "10.0.0.12", "a b", "a%20b", "A b", "a=b"];
  const statusOf = (id) => (id.startsWith("10") ? "critical" : "passing");
  const instances = ids.map((id) => ({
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
