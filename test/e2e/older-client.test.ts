import { afterEach, expect, test } from "bun:test";
import { call, untilCaughtUp } from "../api/agent.ts";
import { konsul } from "../cli/command.ts";
import { requires } from "../requires.ts";
import { until, untilLogged } from "../until.ts";
import { cleanUp, launchAgent, startAgent, temporaryFolder } from "./agent-process.ts";
import { freePorts } from "./free-ports.ts";
import { buildReleased, RELEASE_HISTORY } from "./released-build.ts";
import { site } from "./site.ts";

afterEach(cleanUp);

test.if(requires(RELEASE_HISTORY))("a client agent of 0.4.0 stays connected to a cluster that is forming", async () => {
  const executable = buildReleased({ commit: "c2178c0" });
  const { flags, peer } = site(2);
  const [port, nowhere] = freePorts(2);
  const template = ["--bootstrap-expect=2", `--join=${peer.map((one) => `127.0.0.1:${one}`).join(",")}`];
  const first = launchAgent(flags(0, ...template));
  // The leader cannot reach the second server, which so never becomes a voter.
  launchAgent(flags(1, ...template, `--raft-advertise-addr=127.0.0.1:${nowhere}`));
  await untilLogged(first, "This node is leader");

  const own = ["--client", `--port=${port}`, `--data-dir=${temporaryFolder()}`, "--join-token=secret"];
  const client = await startAgent([...own, `--join=127.0.0.1:${peer[0]}`], {}, { isReadyAwaited: false, executable });

  const peers = async () => (await fetch(`http://127.0.0.1:${port}/v1/status/peers`).catch(() => undefined))?.text();
  await until("the client agent knows the servers", async () => (await peers())?.includes(`:${peer[0]}`));
  await untilLogged(first, "the cluster is waiting for 2 voters");
  expect(client.log()).not.toContain("Cannot read a membership");
});

test.if(requires(RELEASE_HISTORY))(
  "a client agent of 0.4.0 applies the roles of a token, and their changes",
  async () => {
    const executable = buildReleased({ commit: "c2178c0" });
    const { flags, peer } = site(1);
    const server = await startAgent(flags(0, "--bootstrap", "--acl-enabled", "--dns-port=0"));
    const own = ["--client", "--dns-port=0", `--data-dir=${temporaryFolder()}`, "--join-token=secret"];
    const client = await startAgent([...own, `--join=127.0.0.1:${peer[0]}`], {}, { isReadyAwaited: true, executable });
    const { secret: management } = (await call(server.url, "POST /acl/bootstrap")).body;
    const ask = async (request, body?) =>
      (await call(server.url, request, body, { "x-konsul-token": management })).body;
    const grants = { Name: "web", ServiceIdentities: [{ ServiceName: "web" }] };
    const role = await ask("PUT /v1/acl/role", grants);
    const token = await ask("PUT /v1/acl/token", { Roles: [{ Name: "web" }] });
    const untilStatus = async (equals, request, body?) => {
      const status = async () => (await call(client.url, request, body, { "x-konsul-token": token.SecretID })).status;
      await until(`${request} gives ${equals}`, status, { equals });
    };
    await untilStatus(200, "PUT /v1/agent/service/register", { Name: "web" });
    await untilStatus(200, "GET /v1/agent/service/web");
    await ask("PUT /v1/acl/policy", { Name: "no-web", Rules: 'service "web" { policy = "deny" }' });
    await ask(`PUT /v1/acl/role/${role.ID}`, { ...grants, Policies: [{ Name: "no-web" }] });
    await untilStatus(403, "GET /v1/agent/service/web");
    await ask(`PUT /v1/acl/role/${role.ID}`, grants);
    await untilStatus(200, "GET /v1/agent/service/web");
    await ask(`DELETE /v1/acl/token/${token.AccessorID}`);
    await untilStatus(403, "GET /v1/agent/service/web");
  },
);

test.if(requires(RELEASE_HISTORY))(
  "a server of 0.4.0 applies a token's identities, and roles wait for the upgrade",
  async () => {
    const executable = buildReleased({ commit: "c2178c0" });
    const { flags, peer } = site(2);
    const acl = ["--acl-enabled", "--dns-port=0"];
    const old = await startAgent(flags(0, "--bootstrap", ...acl), {}, { isReadyAwaited: true, executable });
    const headers = { "x-konsul-token": (await call(old.url, "POST /acl/bootstrap")).body.secret };
    const current = await startAgent(flags(1, `--join=127.0.0.1:${peer[0]}`, ...acl));
    // Autopilot moves leadership to the newer server at any moment. Consul's API reports that with 500.
    const decided = async (url, request, body, given = headers) =>
      until(`${request} is decided`, async () => call(url, request, body, given), {
        is: ({ text }) => !/No cluster leader|leadership lost while committing log/.test(text),
      });
    const role = await decided(current.url, "PUT /v1/acl/role", { Name: "web" });
    expect(role.text).toContain("konsul cluster upgrade finalize");
    const TemplatedPolicies = [{ TemplateName: "konsul/key-prefix", TemplateVariables: { Name: "web" } }];
    const { SecretID } = (await decided(current.url, "PUT /v1/acl/token", { TemplatedPolicies })).body;
    const put = async (key) =>
      (await decided(old.url, `PUT /v1/kv/${key}`, "1", { "x-konsul-token": SecretID })).status;
    expect([await put("web/a"), await put("web-admin/a")]).toEqual([200, 403]);
  },
);

test.if(requires(RELEASE_HISTORY))(
  "the service commands work at a client agent of 0.7.0, also without a server",
  async () => {
    const executable = buildReleased({ commit: "6b7c3706" });
    const { flags, peer } = site(1);
    const server = await startAgent(flags(0, "--bootstrap", "--dns-port=0"));
    const own = [
      "--client",
      "--dns-port=0",
      "--node-name=old",
      `--data-dir=${temporaryFolder()}`,
      "--join-token=secret",
    ];
    const client = await startAgent([...own, `--join=127.0.0.1:${peer[0]}`], {}, { isReadyAwaited: true, executable });
    const succeeds = async (line: string, { url } = client) =>
      expect({ line, ...(await konsul(line.split(" "), { url })) }).toMatchObject({ line, code: 0 });

    await succeeds("service register db --port 5432 --address 192.0.2.9", server);
    await succeeds("service deregister db");
    expect((await call(server.url, "GET /services/db")).status).toBe(404);

    await succeeds("service register web --port 80 --ttl 1h");
    await until("the server has it", async () => (await call(server.url, "GET /services/web")).status, { equals: 200 });
    await untilCaughtUp(client);
    await server.end("SIGKILL");
    await succeeds("service maintenance web --enable");
    await succeeds("service deregister web --id web");
  },
);
