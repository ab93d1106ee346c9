import { expect, test } from "bun:test";
import { NotLeaderError } from "../../../app/index.ts";
import { createKonsulFsm } from "../../../fsm/index.ts";
import { register } from "./services.ts";

const { services, registry } = createKonsulFsm();

test("a service without an address is never sent to a leader, which would register it with its own", async () => {
  const leader = { id: "b", name: "", address: "", httpAddress: "10.0.0.2:8888" };
  const context = {
    ownNodeName: () => "a",
    services: { ttlMs: 0 },
    replica: {
      fsm: { services, registry: { ...registry, node: () => ({ address: "10.0.0.1" }) } },
      // Leadership changed while the write was forwarded.
      write: async () => Promise.resolve({ kind: "refused", refusal: { kind: "not-leader", leader } }),
    },
  };
  const failureOf = async (body: object) => {
    const request = new Request("http://localhost/register", {
      method: "PUT",
      headers: { "content-type": "application/json" },
      body: JSON.stringify(body),
    });
    const caller = { demand: () => undefined };
    return register(context, { request, caller, origin: { kind: "client" } }).catch((cause: unknown) => cause);
  };
  const web = { name: "web", port: 80 };
  expect(await failureOf({ ...web, address: "10.0.0.3" })).toBeInstanceOf(NotLeaderError);
  expect(await failureOf(web)).toMatchObject({ code: "no_leader" });
});

test("a service without an address gets that of a server that is not in the catalog yet", async () => {
  let registered = {};
  const members = new Map([["a~1", { address: "10.0.0.1:7000" }]]);
  const context = {
    role: "server",
    ownNodeName: () => "a",
    services: { ttlMs: 0 },
    replica: {
      status: () => ({ self: "a~1", core: { membership: { clusterVersion: 4, members } } }),
      isSettledLeader: () => true,
      fsm: { services, registry },
      write: async ({ instance }) => {
        registered = instance;
        return { kind: "done", result: { kind: "service-registered" } };
      },
    },
  };
  const request = new Request("http://localhost/register", { method: "PUT", body: '{"name":"web","port":80}' });
  await register(context, {
    request,
    caller: { demand() {}, confirm() {} },
    origin: { kind: "client" },
    respond: { json() {} },
  });
  expect(registered).toMatchObject({ address: "10.0.0.1", port: 80 });
});
