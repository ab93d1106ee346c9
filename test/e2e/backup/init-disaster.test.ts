import { mkdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "bun:test";
import { requires } from "../../requires.ts";
import { until } from "../../until.ts";
import { HOST_NEEDS, Hosts } from "../secure/hosts.ts";
import { apiOf, EXPOSED, exposedApiOf, filesIn, request, untilJson, untilWhole } from "../secure/operator.ts";
import { must } from "./site.ts";

test.if(requires(...HOST_NEEDS))("a cluster comes back from the files of konsul init alone", async () => {
  const hosts = new Hosts(["server-1", "server-2", "server-3", "app"]);
  try {
    const [servers, client] = [hosts.all.slice(0, 3), hosts.all[3]];
    mkdirSync(hosts.path("store"));
    const addresses = servers.map(({ address }) => address).join();
    await hosts.shell(`konsul init --servers ${addresses} --backup file://${hosts.path("store")} --out prod`);
    const files = filesIn(hosts, "prod");
    const [url, local] = [apiOf(servers[0], files), exposedApiOf(client)];
    const admin = async (at: string, line: string, body?: unknown) => must(at, line, body, files.token);
    for (const server of servers) server.start(files.server);
    client.start(files.client, EXPOSED);
    await untilWhole(files, servers, [client]);
    await admin(local, "PUT /v1/agent/service/register", { Name: "web", Port: 80 });
    await admin(url, "DELETE /acl/policies/monitoring");
    const { secret } = await admin(url, "POST /acl/tokens", { policies: ["read-only"] });
    const { modify_index: index } = await admin(url, "PUT /kv/a", "kept");
    await untilJson(servers[0], files, "/backup/status", (status) => status.index >= index);

    await Promise.all(servers.map(async (server) => server.stop("SIGKILL")));
    for (const { directory } of servers) rmSync(join(directory, "data"), { recursive: true });
    for (const server of servers) server.start(files.server);
    for (const at of [...servers.map((server) => apiOf(server, files)), local]) {
      const first = await until(`${at} serves`, async () => request(`${at}/kv/a?raw`, { ...files, token: secret }), {
        is: ({ status }) => status > 0 && status < 500,
      });
      expect(first).toEqual({ status: 200, text: "kept" });
    }
    await untilWhole(files, servers, [client]);
    await admin(local, "PUT /v1/agent/service/register", { Name: "db", Port: 5432 });
    for (const name of ["web", "db"])
      await untilJson(servers[1], files, `/v1/health/service/${name}?passing`, (found) => found.length === 1);
    expect((await request(`${url}/acl/policies/monitoring`, files)).status).toBe(404);
    for (const server of servers) expect(server.log()).not.toMatch(/Created the ACL bootstrap token|has no effect/);
  } finally {
    await hosts.remove();
  }
});
