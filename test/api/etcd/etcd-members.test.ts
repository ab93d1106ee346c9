// Clients take their endpoints from the member list.
import { afterAll, beforeAll, expect, test } from "bun:test";
import * as M from "../../../src/api/etcd/messages.ts";
import { freePorts } from "../../e2e/free-ports.ts";
import { startCluster, startMachine, stopAgents } from "../agent.ts";
import { connect } from "../etcd-client.ts";

let server;
let machine;

beforeAll(async () => {
  const { nodes, peers } = await startCluster({ "etcd.port": 1 }, 1);
  server = nodes[0];
  machine = await startMachine(peers, { "etcd.port": freePorts(1)[0], "raft.node_name": "app-1" });
});

afterAll(stopAgents);

async function byJson(url: string, headers = {}) {
  return (await fetch(`${url}/v3/cluster/member/list`, { method: "POST", body: "{}", headers })).json();
}

async function byGrpc(url: string, metadata = {}) {
  const client = connect(url);
  try {
    return await client.ask("Cluster/MemberList", [M.MemberListRequest, M.MemberListResponse], {}, metadata);
  } finally {
    client.close();
  }
}

const urlsOf = ({ members }) => members.flatMap(({ clientURLs }) => clientURLs);

test("a client agent lists only itself, as a voter with a name, and a server lists the servers", async () => {
  for (const list of [byJson, byGrpc]) {
    const { header, members } = await list(machine.etcd);
    expect(members).toMatchObject([{ ID: header.member_id, name: "app-1", clientURLs: [machine.etcd] }]);
    expect(members[0].isLearner).toBeFalsy();
    const ofServer = await list(server.etcd);
    expect([ofServer.header.cluster_id, urlsOf(ofServer)]).toEqual([header.cluster_id, [server.etcd]]);
  }
});

test("its address is the one by which the client reached it", async () => {
  const { port } = new URL(machine.etcd);
  expect(urlsOf(await byJson(machine.etcd, { host: "localhost:12379" }))).toEqual(["http://localhost:12379"]);
  expect(urlsOf(await byJson(machine.url))).toEqual([machine.etcd]);
  for (const [authority, url] of [
    ["[::1]:12379", "http://[::1]:12379"],
    ["app-1.example", `http://app-1.example:${port}`],
    ["a;b", `http://localhost:${port}`],
  ])
    expect(urlsOf(await byGrpc(machine.etcd, { ":authority": authority }))).toEqual([url]);
});

test("a rejection by the server is passed on", async () => {
  const response = await fetch(`${machine.etcd}/v3/cluster/member/list`, { method: "POST", body: "[]" });
  expect([response.status, (await response.json()).code]).toEqual([400, 3]);
});
