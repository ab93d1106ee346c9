import { expect, test } from "bun:test";
import { ConsulClient } from "../consul-api/client.ts";
import { nameLeftBehind } from "./left-behind.ts";

test("what stays in Consul is named, and so is every kind that cannot be listed", async () => {
  const responses = {
    "/v1/catalog/datacenters": () => Response.json(["dc1", "dc2", "dc3", "dc4", "dc5"]),
    "/v1/config/jwt-provider": () => new Response("Permission denied", { status: 403 }),
    "/v1/peerings": () => Response.json([], { headers: { "X-Consul-Results-Filtered-By-ACLs": "true" } }),
    "/v1/namespaces": () => Response.json([{ Name: "default" }]),
    "/v1/config/service-defaults": () => Response.json([{ Name: "web" }]),
    "/v1/session/list": () => Response.json([{ ID: "1", Name: "" }]),
    "/v1/connect/intentions": () =>
      new Response("Connect must be enabled in order to use this endpoint", { status: 500 }),
    "/v1/config/mesh": () => new Response("invalid config entry kind: mesh", { status: 500 }),
    "/v1/config/tcp-route": () => new Response("No cluster leader", { status: 500 }),
    "/v1/operator/autopilot/configuration": () =>
      Response.json({ CleanupDeadServers: false, LastContactThreshold: "200ms", MaxTrailingLogs: 1000 }),
    "/v1/partitions": () => new Response("Blocked by the proxy", { status: 400 }),
  };
  const fetch = ({ url }) => responses[new URL(url).pathname]?.() ?? new Response("", { status: 404 });
  await using consul = Bun.serve({ hostname: "127.0.0.1", port: 0, fetch });
  const from = new ConsulClient({ address: consul.url.origin, headers: {}, tls: {}, query: {} });
  const differences = [];
  const to = { json: async () => ({ CleanupDeadServers: true, LastContactThreshold: "500ms", MaxTrailingLogs: 1000 }) };
  await nameLeftBehind({ from, to, differences });
  expect(differences).toEqual([
    expect.stringMatching(/other datacenters .*: "dc2", "dc3", "dc4", "dc5"$/),
    '1 session was not copied: "1"',
    '1 service-defaults config entry was not copied: "web"',
    expect.stringMatching(/^1 autopilot setting .*: "CleanupDeadServers=false"$/),
    expect.stringMatching(/: cluster peerings, jwt-provider config entries\. .*--from-token/),
    expect.stringMatching(/: admin partitions\. .*Blocked by the proxy/),
    expect.stringMatching(/: tcp-route config entries\. .*No cluster leader/),
  ]);
});
