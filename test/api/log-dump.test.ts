import { afterEach, expect, test } from "bun:test";
import { dumpLog } from "../../src/agent/index.ts";
import { freePorts } from "../e2e/free-ports.ts";
import { startAgent, stopAgents, temporaryFolder } from "./agent.ts";
import { gateway } from "./etcd/users.ts";

afterEach(stopAgents);

test("the entries of a log show no secret of a token, whichever API made it, also with all values", async () => {
  const folder = temporaryFolder();
  const agent = await startAgent({ "acl.enabled": true, data_dir: folder, "etcd.port": freePorts(1)[0] });
  const root = (await agent.call("PUT /v1/acl/bootstrap")).body.SecretID;
  const as = async (request: string, body: unknown) => agent.call(request, body, { "x-konsul-token": root });
  const secrets = [
    root,
    (await as("PUT /v1/acl/token", { Description: "of Consul's API" })).body.SecretID,
    (await as("POST /acl/tokens", { policies: [], description: "native" })).body.secret,
  ];
  await gateway(agent.etcd, root).addUser("app", "pw");
  await agent.stop();
  const entries: unknown[] = [];
  const dump = { from: 0, to: Number.MAX_SAFE_INTEGER, hasValues: true, acceptLoss: false };
  expect(await dumpLog(folder, dump, (entry) => void entries.push(entry))).toMatchObject({ ok: true });
  const text = JSON.stringify(entries);
  for (const shown of ["of Consul's API", "native", "createTime", "passwordHash"]) expect(text).toContain(shown);
  expect(text).not.toContain("$2b$");
  expect(secrets.filter((secret) => secret.length < 20 || text.includes(secret))).toEqual([]);
});
