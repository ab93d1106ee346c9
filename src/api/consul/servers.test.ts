import { expect, test } from "bun:test";
import { peerAddress } from "./servers.ts";

test("peerAddress() has no scheme, also for a server with HTTPS and without a peer port", () => {
  expect(peerAddress({ address: "", httpAddress: "https://127.0.0.1:8888" })).toBe("127.0.0.1:8888");
  expect(peerAddress({ address: "", httpAddress: "[::1]:8888" })).toBe("[::1]:8888");
  expect(peerAddress({ address: "10.0.0.1:7000", httpAddress: "https://10.0.0.1:8888" })).toBe("10.0.0.1:7000");
});
