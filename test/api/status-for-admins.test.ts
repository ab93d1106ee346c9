// `acl.status_needs_admin` takes the health of the servers from `cluster:read`, and nothing else.
import { afterAll, expect, test } from "bun:test";
import { apisOf } from "../../src/agent/compose-http.ts";
import { loadConfig } from "../../src/config/index.ts";
import { startCluster, startMachine, stopAgents } from "./agent.ts";

afterAll(stopAgents);

const LIMITED = [
  "/cluster/autopilot/state",
  "/cluster/health",
  "/cluster/peers",
  "/cluster/servers",
  "/cluster/status",
  "/v1/operator/autopilot/health",
  "/v1/operator/autopilot/state",
  "/v1/operator/raft/configuration",
];
/** Fields that only a view of the servers' health has. */
const STATUS_FIELDS = /"(?:failure_tolerance|FailureTolerance|lag_entries|LastIndex)"|failure tolerance/;

const paths: string[] = [];
for (const api of apisOf(loadConfig({ flags: new Map(), environment: {} }).value))
  api.addRoutes({ described: [], add: (method, path) => method === "GET" && paths.push(path) });
const ABOUT_CLUSTER = paths.filter((path) =>
  /^\/(?:cluster\/|health$|security|metrics|machines$|backup\/|v1\/(?:operator\/|status\/|agent\/(?:self|members)))/.test(
    path,
  ),
);

test("only administrators read the status, at every agent and in every API", async () => {
  const { leader, followers, peers, token } = await startCluster({
    "acl.enabled": true,
    "acl.status_needs_admin": true,
  });
  const root = { "x-konsul-token": token };
  const tokenWith = async (capability: string) => {
    const rules = [{ resource: "cluster", capabilities: [capability] }];
    expect((await leader.call(`PUT /acl/policies/${capability}`, { rules }, root)).status).toBe(200);
    return { "x-konsul-token": (await leader.call("POST /acl/tokens", { policies: [capability] }, root)).body.secret };
  };
  const [reader, admin] = [await tokenWith("read"), await tokenWith("admin")];
  for (const agent of [leader, followers[0], await startMachine(peers)]) {
    const denied = [];
    for (const path of ABOUT_CLUSTER) {
      const { status, text } = await agent.call(`GET ${path}`, undefined, reader);
      if (status === 403) denied.push(path);
      // Monitoring keeps its figures.
      if (path !== "/metrics") expect([path, text]).toEqual([path, expect.not.stringMatching(STATUS_FIELDS)]);
      expect([401, 403]).not.toContain((await agent.call(`GET ${path}`, undefined, admin)).status);
    }
    expect(denied.toSorted()).toEqual(LIMITED);
  }
  const attention = async (headers) => (await leader.call("GET /cluster/attention", undefined, headers)).body;
  expect((await attention(reader)).verdict.text).toBe("The state of the servers needs cluster:admin.");
  expect((await attention(admin)).verdict.text).toContain("failure tolerance");
});
