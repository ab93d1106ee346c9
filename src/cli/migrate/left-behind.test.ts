import { expect, test } from "bun:test";
import { ConsulClient } from "../consul-api/client.ts";
import { nameLeftBehind } from "./left-behind.ts";

test("what stays in Consul is named, also if the token may not list it", async () => {
  const responses = {
    "/v1/catalog/datacenters": () => Response.json(["dc1", "dc2"]),
    "/v1/query": () => Response.json([{ ID: "1", Name: "nearest" }]),
    "/v1/acl/roles": () => new Response("Permission denied", { status: 403 }),
    "/v1/peerings": () => Response.json([], { headers: { "X-Consul-Results-Filtered-By-ACLs": "true" } }),
    "/v1/namespaces": () => Response.json([{ Name: "default" }]),
    "/v1/config/service-defaults": () => Response.json([{ Name: "web" }]),
  };
  const fetch = ({ url }) => responses[new URL(url).pathname]?.() ?? new Response("", { status: 404 });
  await using consul = Bun.serve({ hostname: "127.0.0.1", port: 0, fetch });
  const from = new ConsulClient({ address: consul.url.origin, headers: {}, tls: {}, query: {} });
  const differences = [];
  await nameLeftBehind({ from, differences });
  expect(differences).toEqual([
    expect.stringMatching(/other datacenters .*: "dc2"$/),
    '1 prepared queries were not copied: "nearest"',
    '1 service-defaults config entries were not copied: "web"',
    expect.stringMatching(/may not list all of them: ACL roles, cluster peerings$/),
  ]);
});
