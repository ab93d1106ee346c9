// Real servers, of which some apply the value "right" as "wrong".
import { afterEach, expect, test } from "bun:test";
import { mkdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { restored } from "../../src/backup/archive/testing/restore.ts";
import { generateKey, openStore } from "../../src/backup/index.ts";
import { VERSION } from "../../src/base/index.ts";
import { passesHealthCheck } from "../../src/cli/cluster/cluster.ts";
import { loadConfig } from "../../src/config/index.ts";
import { freePorts } from "../e2e/free-ports.ts";
import { reportedDifference } from "../reported-difference.ts";
import { until } from "../until.ts";
import {
  metric,
  openAgent,
  SOON_MISSED,
  startCluster,
  startMachine,
  stopAgents,
  temporaryFolder,
  untilBody,
} from "./agent.ts";

afterEach(stopAgents);

const DIFFERENT = 'konsul_compared_servers{result="different"}';

function plant(server) {
  const { fsm } = server.replica();
  const apply = fsm.apply.bind(fsm);
  fsm.apply = (entry) => {
    const data = Buffer.from(entry.data);
    if (entry.kind === "command" && data.includes("right")) data.write("wrong", data.indexOf("right"));
    return apply({ ...entry, data });
  };
}

async function write(agent, request = "PUT /kv/planted", body = "right") {
  await until("it is written", () => agent.call(request, body), { is: ({ status }) => status < 300 });
}

/** The executable exits when its node halts. */
async function untilExit(server) {
  const reason = await until("the server halts", server.halted);
  await server.stop();
  return reason;
}

const idOf = (server) => server.replica().status().self.split("~")[0];

/** Waits for the critical status, and returns the title of its item. */
async function untilCritical(agent) {
  const itemOf = ({ items }) => items?.find(({ kind }) => kind === "data_differs");
  const overview = await untilBody(
    agent,
    "GET /cluster/attention",
    (body) => itemOf(body) && body.verdict.short === "Data differs",
  );
  expect([overview.verdict.level, itemOf(overview).level]).toEqual(["critical", "critical"]);
  const status = (await agent.call("GET /cluster/status")).body;
  expect([status.state === "healthy", status.data_differs, passesHealthCheck(status)]).toEqual([false, true, false]);
  expect((await agent.call("GET /health")).body.data_comparison).toBe("different");
  return itemOf(overview).title;
}

test("a follower that differs exits, and the status is critical until it is replaced", async () => {
  const folder = temporaryFolder();
  const { leader, followers, nodes } = await startCluster({ ...SOON_MISSED, data_dir: folder });
  await untilBody(leader, "GET /health", (body) => body.data_comparison === "equal");
  const [wrong, right] = followers;
  const id = idOf(wrong);
  plant(wrong);
  await write(leader);
  const reason = await untilExit(wrong);
  expect(reason).toMatch(
    /At log index \d+, the data of this server, node-\d.* differs from .*"Servers with different data"/,
  );
  const mark = readFileSync(join(folder, String(nodes.indexOf(wrong)), "raft", "diverged"), "utf8");
  expect(reason).toStartWith(mark.trim());
  expect(await wrong.again().catch(String)).toContain("marked as diverged");
  expect(await untilCritical(right)).toMatch(new RegExp(`^The data of ${id}[^:]* on release ${VERSION} differs`));
  expect(await metric(right, DIFFERENT)).toBe(1);
  expect(reportedDifference(reason)).toBe(reason);
  await until("the log reports it", () => reportedDifference(right.log()));
  await untilBody(right, "GET /cluster/attention", ({ items }) =>
    items.some(({ kind, text }) => kind === "server_gone" && text.startsWith("It has different data")),
  );

  await until("it is removed", () => leader.call(`DELETE /cluster/leave/${id}`), {
    is: ({ status }) => status === 200,
  });
  await until("the metric ends", () => metric(right, DIFFERENT), { equals: 0 });
  await untilBody(leader, "GET /cluster/attention", ({ verdict }) => verdict.short !== "Data differs");
});

test("after a leader that differs, the latest backup restores, and its client agent gets the right catalog", async () => {
  const directory = join(temporaryFolder(), "backup");
  mkdirSync(directory);
  const backup = { "backup.url": `file://${directory}`, "backup.key": await generateKey(), "backup.interval": "100ms" };
  const file = { name: "settings", text: JSON.stringify(backup) };
  const store = await openStore(loadConfig({ flags: new Map(), environment: {}, file }).value.backup);
  const { leader, followers } = await startCluster({ ...SOON_MISSED, ...backup });
  const machine = await startMachine([leader.peer]);
  await untilBody(leader, "GET /backup/status", ({ state }) => state === "ok");
  // Until the wrong data has spread, the followers are no healthy majority.
  for (const server of followers) server.replica().isBehind = () => true;
  plant(leader);
  await write(leader, "PUT /register", { name: "web", id: "1", address: "h", port: 1, tags: ["right"], ttl: "1h" });
  const tags = async () => (await machine.call("GET /v1/catalog/service/web?stale")).body[0]?.ServiceTags;
  await until("the client agent has the wrong tag", tags, { equals: ["wrong"] });
  const restore = () => restored(store).then(({ stateHash }) => stateHash, String);
  await until("the backup is spoilt", restore, { is: (result) => result.includes("the replayed state differs") });
  for (const server of followers) delete server.replica().isBehind;

  await untilExit(leader);
  await until("the client agent has the right tag", tags, { equals: ["right"] });
  await until("the backup restores", async () => (await restore()) === followers[0].replica().fsm.stateHash());
  await write(followers[0], "PUT /kv/after", "1");
});

test("of two servers that differ among five, one exits", async () => {
  const { nodes, peers } = await startCluster(SOON_MISSED);
  for (const [at, port] of freePorts(2).entries()) {
    const raft = {
      "raft.bind_addr": `127.0.0.1:${port}`,
      "raft.join_tokens": ["secret"],
      "raft.join_addresses": peers,
    };
    nodes.push(await openAgent({ ...SOON_MISSED, ...raft, "raft.node_id": `node-${3 + at}` }));
  }
  await untilBody(nodes[0], "GET /cluster/status", (body) => body.failure_tolerance === 2);
  plant(nodes[3]);
  plant(nodes[4]);
  await write(nodes[0]);
  await until("one halts", () => nodes.some((server) => server.halted()));
  const [first] = nodes.filter((server) => server.halted());
  await untilExit(first);
  await until("both are reported", () => metric(nodes[0], DIFFERENT), { equals: 2 });
  expect(await untilCritical(nodes[0])).toMatch(/^The data of node-3.*, node-4.* differs from that of node-0/);
  await write(nodes[0], "PUT /kv/after", "1");
  expect(nodes.filter((server) => server.halted())).toEqual([first]);
});

test("two voters that differ both go on serving, and the difference ends when the key is written again", async () => {
  const { leader, followers, nodes } = await startCluster(SOON_MISSED, 2);
  plant(followers[0]);
  await write(leader);
  await untilCritical(leader);
  await write(leader, "PUT /kv/planted", "again");
  for (const server of nodes) await untilBody(server, "GET /health", (body) => body.data_comparison === "equal");
  await untilBody(leader, "GET /cluster/status", ({ state }) => state === "healthy");
  expect(nodes.map((server) => server.halted())).toEqual([undefined, undefined]);
});

test("a server that differs stays while another is down, and exits when that is back", async () => {
  const { leader, followers } = await startCluster({ ...SOON_MISSED, data_dir: temporaryFolder() });
  const [wrong, absent] = followers;
  await absent.stop();
  plant(wrong);
  await write(leader);
  await untilCritical(leader);
  await write(leader, "PUT /kv/after", "1");
  expect([wrong.halted(), leader.halted()]).toEqual([undefined, undefined]);
  await absent.again();
  await untilExit(wrong);
  await write(leader, "PUT /kv/after", "2");
});
