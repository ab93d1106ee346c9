import { afterAll, expect, test } from "bun:test";
import { symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { requires } from "../../requires.ts";
import { until } from "../../until.ts";
import { KONSUL } from "../agent-process.ts";
import { HOST_NEEDS, Hosts, type Host } from "./hosts.ts";
import { request, untilJson, untilWhole, untilWritten } from "./operator.ts";

/** Runs the executable, its first argument, under the name `consul`. */
const AS_CONSUL = ["bash", "-c", 'exec -a consul "$@"', "bash"];

let hosts: Hosts | undefined;
afterAll(async () => hosts?.remove());

function start(host: Host, shared: string, own: string): void {
  const common = `data_dir = "data"\nbind_addr = "${host.address}"\nclient_addr = "0.0.0.0"`;
  writeFileSync(join(host.directory, "consul.hcl"), [common, shared, own].join("\n"), { mode: 0o600 });
  host.launch(["-config-file=consul.hcl"], {}, AS_CONSUL);
}

test.if(requires(...HOST_NEEDS, "curl"))(
  "a client agent with Consul's auto_encrypt needs only the CA, also when its server dies",
  async () => {
    hosts = new Hosts(["server-1", "server-2", "server-3", "app"]);
    const [servers, client] = [hosts.all.slice(0, 3), hosts.all[3]];
    symlinkSync(KONSUL, hosts.path("consul"));
    await hosts.shell("./consul tls ca create; for n in 0 1 2; do ./consul tls cert create -server; done");
    const shared = `encrypt = "${(await hosts.shell("./consul keygen")).trim()}"
      retry_join = ${JSON.stringify(servers.map(({ address }) => address))}`;
    const tls = (more: string) => `tls {
      defaults {
        ca_file = "${hosts.path("consul-agent-ca.pem")}"
        verify_outgoing = true
        ${more}
      }
      internal_rpc { verify_server_hostname = true }
    }`;
    const startServer = (server: Host) => {
      const stem = hosts.path(`dc1-server-consul-${servers.indexOf(server)}`);
      const certificate = `verify_incoming = true\ncert_file = "${stem}.pem"\nkey_file = "${stem}-key.pem"`;
      const own = "server = true\nbootstrap_expect = 3\nports { http = 8888 }\nauto_encrypt { allow_tls = true }";
      start(server, shared, `${own}\n${tls(certificate)}`);
    };
    for (const server of servers) startServer(server);
    start(client, shared, `ports { https = 8501 }\nauto_encrypt { tls = true }\n${tls("")}`);
    const url = `http://${client.address}:8500`;
    await untilWhole({}, servers, [client]);
    await untilWritten(url, {}, "key", "first");
    const overHttps = ["curl", "-s", "--insecure", "https://127.0.0.1:8501/v1/kv/key?raw&consistent"];
    await until("its HTTPS port responds", async () => (await client.run(overHttps)).out, { equals: "first" });

    // Only the server that signed the agent's certificate trusts it, and only until that server restarts.
    const { machines } = await untilJson(servers[0], {}, "/machines", (all) => all.machines[0]?.server);
    const { nodes } = await untilJson(servers[0], {}, "/cluster/status", Boolean);
    const own = servers.find(({ name }) => name === nodes.find(({ id }) => id === machines[0].server).name);
    await own.stop("SIGKILL");
    await untilWritten(url, {}, "key", "second");
    startServer(own);
    await untilWhole({}, servers, [client]);
    await until("the write is there", async () => request(`${url}/v1/kv/key?raw&consistent`, {}), {
      equals: { status: 200, text: "second" },
    });
    for (const { log } of servers) expect(log()).not.toContain("auto_encrypt");
  },
);
