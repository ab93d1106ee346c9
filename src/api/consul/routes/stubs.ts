import { json, type Reply } from "../reply.ts";
import { ConsulError } from "../consul-error.ts";
import { READ } from "../parameters.ts";
import { read } from "../reads.ts";
import type { Call, Route } from "../route.ts";

/** No key is empty, so an empty read gets an index and can block for the full wait. */
const NOTHING = { key: new Uint8Array(0) };

/** Lists of unsupported features. Clients query them incidentally, and continue if they are empty. */
const EMPTY_LISTS = {
  "catalog/connect/{service}": "Instances of a service in the mesh",
  "catalog/gateway-services/{gateway}": "Services behind a gateway",
  "config/{kind}": "Configuration entries of the mesh",
  "connect/intentions": "Which services may reach each other in the mesh",
  "coordinate/nodes": "Network coordinates of nodes",
  "health/connect/{service}": "Healthy instances of a service in the mesh",
  "health/ingress/{service}": "Healthy ingress gateways of a service",
} as const;

/** Consul's test utilities wait for a root certificate after starting a server. */
const ROOTS = {
  ActiveRootID: "none",
  TrustDomain: "00000000-0000-0000-0000-000000000000.consul",
  Roots: [{ ID: "none", Name: "The mesh is left out", RootCert: "", Active: true }],
};

/** Fixed responses for routes that clients call without needing the result. */
export const STUB_ROUTES: readonly Route[] = [
  ...Object.entries(EMPTY_LISTS).map(([path, what]): Route => ({
    method: "GET",
    path,
    // Clients poll these beside the catalog, so they must not fail where the catalog does not.
    ...(/^(?:catalog|health)\//.test(path) ? { atClient: "cache" } : {}),
    needs: "nothing",
    summary: `${what}: always empty`,
    query: READ,
    handle: emptyList,
  })),
  {
    method: "GET",
    path: "coordinate/datacenters",
    needs: "nothing",
    summary: "Network coordinates of datacenters: always empty",
    handle: ({ context }) => json([{ Datacenter: context.datacenter, AreaID: "wan", Coordinates: [] }]),
  },
  {
    method: "PUT",
    path: "coordinate/update",
    needs: "nothing",
    summary: "Accepts and discards a node's coordinates",
    body: { json: "the coordinates" },
    handle: () => ({ body: { text: "" } }),
  },
  ...["connect/ca/roots", "agent/connect/ca/roots"].map((path): Route => ({
    method: "GET",
    path,
    needs: "nothing",
    summary: "The root certificates of the mesh: one empty placeholder",
    query: READ,
    handle: (call) => read(call, { scope: NOTHING, handle: () => json(ROOTS) }),
  })),
];

function emptyList(call: Call): Reply | Promise<Reply> {
  // A name with a slash requests a single configuration entry.
  if (call.name.includes("/")) throw new ConsulError(404, "404 page not found");
  return read(call, { scope: NOTHING, handle: () => json([]) });
}
