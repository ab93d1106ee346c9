import { expect, test } from "bun:test";
import { splitCheckId, toCheckId } from "./check-id.ts";

test("a check ID is unambiguous, whatever the names contain", () => {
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

test("the IDs of names without a colon are as in earlier releases", () => {
  expect(toCheckId("web", "a~b", "http")).toBe("service:web:a~b:http");
});
