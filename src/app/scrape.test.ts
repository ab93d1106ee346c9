import { expect, test } from "bun:test";
import { createKonsulFsm, encodeCommand, LINK_ACCESSOR_PREFIX, MANAGEMENT_POLICY } from "../fsm/index.ts";
import { Metrics } from "../telemetry/index.ts";
import { Caller } from "./caller.ts";
import { scrape } from "./scrape.ts";
import { hashSecret } from "./secret-hash.ts";

test.each([
  ["a valid token", {}, true],
  ["an expired token", { expiresAt: 1000 }, false],
  ["the token of a linked datacenter", { accessor: `${LINK_ACCESSOR_PREFIX}000000000001` }, false],
  ["a token at a server with an old state", { isOld: true }, false],
])("public metrics for %s %j name a service: %p", async (_, { accessor = "a", expiresAt = 0, isOld }, isNamed) => {
  const fsm = createKonsulFsm();
  const token = { accessor, expiresAt, secretHash: hashSecret("s"), description: "", policies: [MANAGEMENT_POLICY] };
  fsm.apply({ kind: "command", index: 1, time: 0, data: encodeCommand({ kind: "acl-token-create", ...token }) });
  const context = {
    role: "server",
    replica: { fsm, isOlderThan: () => isOld },
    clock: { wall: () => 1000 },
    access: { isEnabled: true },
    metrics: new Metrics(),
    insight: {
      levels: {
        get: () =>
          new Map([
            ["shop-web", { level: "down" }],
            ["shop-db", { isInMaintenance: true }],
          ]),
      },
    },
  };
  const text = await scrape(context, new Caller(context, "s"));
  expect(text.includes("shop-web")).toBe(isNamed);
  expect(text.includes("shop-db")).toBe(isNamed);
  expect(text).toContain(`konsul_services_unhealthy_unnamed{state="down"} ${isNamed ? 0 : 1}\n`);
});
