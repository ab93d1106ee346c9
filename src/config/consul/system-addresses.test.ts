import { networkInterfaces } from "node:os";
import { expect, test } from "bun:test";
import { systemAddresses } from "./system-addresses.ts";

test("all addresses that the runtime knows are listed", () => {
  const known = Object.values(networkInterfaces()).flatMap((all) => all.map(({ cidr }) => cidr));
  expect(systemAddresses().map(({ address, bits }) => `${address}/${bits}`)).toEqual(expect.arrayContaining(known));
});
