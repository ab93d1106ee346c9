import { expect, test } from "bun:test";
import { AddressOrder } from "./address-order.ts";

test("an address that has responded comes first, and the one that failed last comes last", () => {
  const order = new AddressOrder();
  const addresses = ["a", "b", "c", "d", "e"];
  for (const address of ["b", "a"]) order.note(address, 7000, false);
  order.note("e", 7000, true);
  expect(order.sort(addresses, 7000)).toEqual(["e", "c", "d", "b", "a"]);
  expect(order.sort(addresses, 7001)).toEqual(addresses);
});

test("the oldest notes are forgotten", () => {
  const order = new AddressOrder();
  for (const address of ["old", "renewed"]) order.note(address, 7000, true);
  for (let port = 1; port <= 1500; port += 1) {
    order.note("other", port, false);
    order.note("renewed", 7000, true);
  }
  expect(order.sort(["new", "old", "renewed"], 7000)).toEqual(["renewed", "new", "old"]);
});
