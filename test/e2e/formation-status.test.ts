import { afterAll, expect, test } from "bun:test";
import { until } from "../until.ts";
import { cleanUp, KONSUL, konsul, startAgent, tracked } from "./agent-process.ts";
import { bootstrapExpectFlags, site } from "./site.ts";

afterAll(cleanUp);

const SECRET = "0b6f3c1e-5d52-4c0e-9a55-3f1d2b7c8e90";

test("the status of servers that cannot form a cluster names the missing one, with ACLs only to the bootstrap token", async () => {
  const { urls, http, peer, dataDir } = site(3);
  const acl = { KONSUL_ACL_ENABLED: "true", KONSUL_ACL_INITIAL_MANAGEMENT_TOKEN: SECRET };
  for (const [at, environment] of [acl, {}].entries()) {
    const own = [`--port=${http[at]}`, `--data-dir=${dataDir(at)}`, `--raft-bind-addr=127.0.0.1:${peer[at]}`];
    await startAgent([...own, "--join-token=secret", ...bootstrapExpectFlags(peer)], environment, {
      isReadyAwaited: false,
    });
  }
  const missing = `127.0.0.1:${peer[2]}`;
  const bodyAt = async (url, token) => {
    const response = await fetch(`${url}/cluster/status`, { headers: { "X-Konsul-Token": token } }).catch(() => {});
    return (await response?.text()) ?? "";
  };
  await until("the server with ACLs names it", () => bodyAt(urls[0], SECRET), { is: (body) => body.includes(missing) });
  await until("the server without ACLs names it", () => bodyAt(urls[1], ""), { is: (body) => body.includes(missing) });
  for (const token of ["", "another"]) {
    const body = await bodyAt(urls[0], token);
    expect(body).toContain("With the bootstrap token");
    expect(body).not.toContain("127.0.0.1");
  }
  const status = () => konsul(["cluster", "status", "--timeout=1s", `--token=${SECRET}`], { url: urls.join() });
  const { code, out } = await until("the command names it", status, {
    is: ({ problems }) => problems.includes(missing) && problems.includes("Waiting for 3"),
  });
  expect([code, out]).toEqual([1, ""]);
  const words = ["cluster", "status", "--watch", "--timeout=1s", `--http-addr=${urls[1]}`];
  const watch = tracked(Bun.spawn([KONSUL, ...words], { stdout: "ignore", stderr: "pipe" }));
  const errors = watch.stderr.pipeThrough(new TextDecoderStream()).getReader();
  let said = "";
  await until("--watch names it", async () => (said += (await errors.read()).value ?? "").includes(missing));
});
