// An exact rule in a Consul policy covers one name, also where a request asks for all names that begin with it.
import { afterEach, expect, test } from "bun:test";
import { startCluster, stopAgents } from "../agent.ts";

afterEach(stopAgents);

test("an exact rule does not allow reading or deleting the prefix of the same name", async () => {
  const { leader, token } = await startCluster({ "dns.port": 0, "acl.enabled": true }, 1);
  const ask = async (request, body?) => leader.call(request, body, { "x-konsul-token": token });
  const statusesWith = async (Name, Rules, requests) => {
    await ask("PUT /v1/acl/policy", { Name, Rules });
    const headers = { "x-konsul-token": (await ask("PUT /v1/acl/token", { Policies: [{ Name }] })).body.SecretID };
    const statuses = [];
    for (const request of requests) statuses.push((await leader.call(request, undefined, headers)).status);
    return statuses;
  };
  for (const key of ["app", "app/password"]) await ask(`PUT /v1/kv/${key}`, "x");
  await ask("PUT /register", { name: "db", address: "127.0.0.52", port: 1 });
  const requests = ["GET /kv/app", "GET /kv/?prefix=app", "GET /services/", "DELETE /v1/kv/app?recurse"];
  const exact = 'key "app" { policy = "write" } service "" { policy = "read" }';
  expect(await statusesWith("exact", exact, requests)).toEqual([200, 403, 403, 403]);
  expect(
    await statusesWith("narrower", 'key_prefix "a" { policy = "write" } key "app" { policy = "read" }', requests),
  ).toEqual([200, 200, 403, 403]);
  const prefix = 'key_prefix "app" { policy = "write" } service_prefix "" { policy = "read" } operator = "read"';
  expect(await statusesWith("prefix", prefix, [...requests, "GET /machines"])).toEqual([200, 200, 200, 200, 200]);
});
