import { afterAll, expect, test } from "bun:test";
import { cleanUp } from "../e2e/agent-process.ts";
import { until } from "../until.ts";
import { SECURED, startKonsulCluster } from "./konsul-cluster.ts";

afterAll(cleanUp);

test("the secured cluster of the benchmarks has TLS, a backup, and a client for one prefix only", async () => {
  const cluster = await startKonsulCluster(SECURED);
  const tls = { ca: await Bun.file(String((await cluster.clientFlags())["ca"])).text() };
  const { headers } = cluster.calls.write;
  const url = await cluster.leader();
  const statusOf = async (key: string, sentHeaders?: Record<string, string>): Promise<number> => {
    const put = async () =>
      (await fetch(`${url}/kv/${key}`, { method: "PUT", body: "v", headers: sentHeaders, tls })).status;
    return until("a write is decided", put, { is: (status) => status < 500 });
  };
  expect(url).toStartWith("https://");
  expect(await statusOf("k1", headers)).toBe(200);
  expect(await statusOf("other", headers)).toBe(403);
  expect(await statusOf("k1")).toBeOneOf([401, 403]);
  await cluster.settle();
});
