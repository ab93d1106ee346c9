import { afterAll, beforeAll, expect, test } from "bun:test";
import { startAgent, stopAgents, temporaryFolder } from "../../api/agent.ts";
import { freePorts } from "../../e2e/free-ports.ts";
import { requires } from "../../requires.ts";
import { answersOf } from "./ask.ts";
import { CASES, CLEAR } from "./requests.ts";
import { ETCD, startEtcd } from "./server.ts";

if (ETCD === null) console.log("Skipped: there is no etcd to compare with (Debian's package etcd-server)");

let etcd;
let konsul;

beforeAll(async () => {
  if (ETCD === null) return;
  const [port] = freePorts(1);
  etcd = await startEtcd();
  await startAgent({ data_dir: temporaryFolder(), "etcd.port": port });
  konsul = `http://127.0.0.1:${port}`;
});
afterAll(async () => {
  await etcd?.stop();
  await stopAgents();
});

test.if(requires(["etcd", ETCD !== null])).each(Object.entries(CASES))(
  "Konsul answers as etcd does: %s",
  async (_, requests) => {
    const [wanted, found] = await Promise.all(
      [etcd.url, konsul].map(async (url) => {
        await answersOf(url, [CLEAR]);
        return answersOf(url, requests);
      }),
    );
    for (const [at, request] of requests.entries()) expect([request, found[at]]).toEqual([request, wanted[at]]);
  },
);

test("the table has 150 requests at least", () => {
  expect(Object.values(CASES).flat().length).toBeGreaterThan(150);
});
