// The requests of `consul-k8s-control-plane sync-catalog` 2.0.3, with the policy of the manual.
import { afterAll, beforeAll, expect, test } from "bun:test";
import http2 from "node:http2";
import { freePorts } from "../../e2e/free-ports.ts";
import { testedBlock } from "../../e2e/runbooks/pages.ts";
import { askDns } from "../../released/dns.ts";
import { until } from "../../until.ts";
import { startCluster, startMachine, stopAgents } from "../agent.ts";

const DATAPLANE = "/hashicorp.consul.dataplane.DataplaneService";
const FEATURES = `${DATAPLANE}/GetSupportedDataplaneFeatures`;
/** A message without fields, after its compression flag and its length. */
const EMPTY_MESSAGE = Buffer.alloc(5);
const [dnsPort, etcdPort] = freePorts(2);
let cluster, follower, client, token;

beforeAll(async () => {
  cluster = await startCluster({ "acl.enabled": true, "etcd.port": 1 });
  [follower] = cluster.followers;
  const asAdmin = async (request, body) => cluster.leader.call(request, body, { "x-consul-token": cluster.token });
  const Rules = testedBlock("reference/kubernetes-sync.md", "k8s-sync.hcl");
  await asAdmin("PUT /v1/acl/policy", { Name: "k8s-sync", Rules });
  token = (await asAdmin("PUT /v1/acl/token", { Policies: [{ Name: "k8s-sync" }] })).body.SecretID;
  client = await startMachine(cluster.peers, { "dns.port": dnsPort, "dns.permissions": "all", "etcd.port": etcdPort });
  await cluster.untilApplied();
});

afterAll(stopAgents);

async function callGrpc(url, path, headers = {}) {
  const session = http2.connect(url);
  const stream = session.request({ ":method": "POST", ":path": path, "content-type": "application/grpc", ...headers });
  const fields = {};
  for (const event of ["response", "trailers"]) stream.on(event, (more) => Object.assign(fields, more));
  stream.end(EMPTY_MESSAGE);
  const body = Buffer.concat(await Array.fromAsync(stream));
  session.destroy();
  return { status: fields["grpc-status"], body };
}

async function asTool(request, body?) {
  const response = await follower.call(request, body, { "x-consul-token": token });
  expect(response.status, response.text).toBe(200);
  await cluster.untilApplied();
  return response.body;
}

function registrationOf(Address, Status) {
  const ID = `web-default-${Address}`;
  const Ports = [
    { Name: "http", Port: 8080, Default: true },
    { Name: "metrics", Port: 9090, Default: false },
  ];
  const Meta = { "external-source": "kubernetes", "external-k8s-ns": "default" };
  return {
    Node: "k8s-sync",
    Address: "127.0.0.1",
    NodeMeta: { "external-source": "kubernetes" },
    SkipNodeUpdate: true,
    Service: { ID, Service: "web-default", Tags: ["k8s"], Meta, Address, Port: 0, Ports },
    Check: { CheckID: `default/${ID}`, Name: "Readiness", Type: "kubernetes-readiness", ServiceID: ID, Status },
  };
}

async function expectFound(addresses) {
  const rows = await asTool("GET /v1/health/service/web-default?passing");
  expect(rows.map(({ Service }) => [Service.Address, Service.Port])).toEqual(addresses.map((one) => [one, 8080]));
  const lookUp = async (type) => (await askDns({ name: "web-default.service.consul", type }, dnsPort)).answer;
  const found = async () => (await lookUp("A")).map((record) => record.split(" ").at(-1)).toSorted();
  await until("DNS has the ready pods", found, { equals: addresses });
  expect(await lookUp("SRV")).toEqual(addresses.map(() => expect.stringContaining(" 8080 ")));
}

test("the gRPC port reports no features to anybody", async () => {
  for (const agent of [cluster.leader, follower, client])
    for (const headers of [{}, { "x-consul-token": token }, { token: "unknown" }])
      expect(await callGrpc(agent.etcd, FEATURES, headers)).toEqual({ status: "0", body: EMPTY_MESSAGE });
});

test("no other call of Consul is served, and that one only by gRPC", async () => {
  for (const path of [
    `${DATAPLANE}/GetEnvoyBootstrapParams`,
    "/hashicorp.consul.serverdiscovery.ServerDiscoveryService/WatchServers",
    "/hashicorp.consul.acl.ACLService/Login",
  ])
    expect((await callGrpc(follower.etcd, path)).status).toBe("12");
  expect((await callGrpc(follower.etcd, FEATURES, { ":method": "PUT" })).status).toBe("13");
  for (const url of [follower.etcd, follower.url])
    expect((await fetch(url + FEATURES, { method: "POST", body: "{}" })).status).toBe(404);
});

test("a Service is found by DNS and by the health route while its pods are ready", async () => {
  await asTool("PUT /v1/catalog/register", registrationOf("10.244.0.5", "passing"));
  await asTool("PUT /v1/catalog/register", registrationOf("10.244.0.6", "critical"));
  await expectFound(["10.244.0.5"]);
  await asTool("PUT /v1/catalog/register", registrationOf("10.244.0.6", "passing"));
  await expectFound(["10.244.0.5", "10.244.0.6"]);

  expect(await asTool("GET /v1/catalog/services?stale&index=1&wait=60000ms")).toMatchObject({ "web-default": ["k8s"] });
  const filter = encodeURIComponent('"k8s" in Tags');
  expect((await asTool(`GET /v1/catalog/node-services/k8s-sync?stale&filter=${filter}`)).Services).toHaveLength(2);
  for (const { Node, ServiceID } of await asTool("GET /v1/catalog/service/web-default?stale&tag=k8s"))
    await asTool("PUT /v1/catalog/deregister", { Node, ServiceID });
  await expectFound([]);
});
