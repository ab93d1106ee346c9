import { expect, test } from "bun:test";
import { splitCheckId, toCheckId } from "./check-id.ts";

test("an id of a check means one instance, whatever stands in the names", () => {
  const names = ["web", "pay:eu", "pay", "eu", "~", "~~", "a~b", "~.", "~:", ":~", "::", "~~.:", "a%3Ab"];
  const ids = new Set<string>();
  for (const name of names) {
    for (const instance of names) {
      const id = toCheckId(name, instance);
      expect(splitCheckId(id)).toEqual(["service", name, instance]);
      ids.add(id);
    }
  }
  expect(ids.size).toBe(names.length ** 2);
});

test("ids of names without a colon are as they always were", () => {
  expect(toCheckId("web", "a~b", "http")).toBe("service:web:a~b:http");
});
