import { expect, test } from "bun:test";
import { hasLocalTarget, isOnHost } from "./host-local.ts";

const HOST = "10.0.0.1";
const LOCAL = ["localhost", "LOCALHOST", "app.localhost", "127.0.0.1", "127.3.2.1", "0.0.0.0", "[::1]", "[::]"];
const REMOTE = ["10.0.0.2", "localhost.example.com", "127.example.com", "[2001:db8::1]"];

test("loopback and unspecified targets are local in every kind of check that connects", () => {
  for (const name of [...LOCAL, ...REMOTE, HOST]) {
    const found = [
      hasLocalTarget({ kind: "http", target: `https://${name}:4646/health` }, HOST),
      hasLocalTarget({ kind: "grpc", target: `${name}:4646/app` }, HOST),
      ...["tcp", "udp", "h2ping"].map((kind) => hasLocalTarget({ kind, target: `${name}:4646` }, HOST)),
    ];
    expect([name, ...new Set(found)]).toEqual([name, LOCAL.includes(name)]);
  }
  expect(hasLocalTarget({ kind: "alias", target: "localhost" }, HOST)).toBe(false);
});

test("an instance is on the host if it has its address, none or a local one", () => {
  const addresses = ["", HOST, "localhost", "::1", "10.0.0.2", "2001:db8::1"];
  expect(addresses.filter((address) => isOnHost(address, HOST))).toEqual(["", HOST, "localhost", "::1"]);
  expect(isOnHost("127.0.1.2", "127.0.1.3")).toBe(false);
});
