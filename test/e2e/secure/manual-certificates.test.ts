import { afterAll, afterEach, beforeAll, describe, expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { requires } from "../../requires.ts";
import { until, untilLogged } from "../../until.ts";
import { HOST_NEEDS, Hosts, type Host } from "./hosts.ts";
import { certificateOf, createCertificates, writeConfig } from "./manual-certificates.ts";
import { apiOf, EXPOSED, exposedApiOf, init, request, untilWritten, type ClusterFiles } from "./operator.ts";

let hosts: Hosts;
let server: Host;
let client: Host;
let files: ClusterFiles;
let ownCa: string;

function startWithoutAutoTls(tls: object): void {
  const raft = { bind_addr: `${server.address}:7000`, bootstrap: true, join_tokens: ["secret"], tls };
  server.start(writeConfig(hosts, server, { data_dir: "manual", raft }));
}

describe.if(requires(...HOST_NEEDS))("automatic certificates beside others", () => {
  beforeAll(async () => {
    hosts = new Hosts(["server", "app"]);
    [server, client] = hosts.all;
    [files, ownCa] = [await init(hosts, [server], "prod"), await createCertificates(hosts, [server])];
  }, 300_000);
  afterEach(async () => Promise.all([server.stop(), client.stop()]));
  afterAll(async () => hosts.remove());

  test("the API alone can have an own certificate", async () => {
    const { cert_file, key_file } = certificateOf(hosts, server);
    server.start(files.server, { KONSUL_TLS_CERT_FILE: cert_file, KONSUL_TLS_KEY_FILE: key_file });
    client.start(files.client, EXPOSED);
    await untilWritten(exposedApiOf(client), files, "key", "value");
    const url = `${apiOf(server, files)}/kv/key?raw`;
    await until("the own CA verifies it", async () => request(url, { ...files, ca: readFileSync(ownCa, "utf8") }), {
      equals: { status: 200, text: "value" },
    });
    expect(await request(url, files)).toEqual({ status: 0, text: expect.stringContaining("certificate") });
  });

  test("a server without TLS and a client agent with client.yaml both name the cause", async () => {
    startWithoutAutoTls({ enabled: false });
    await untilLogged(server, "Listening");
    client.start(files.client);
    await untilLogged(client, /speaks no TLS.*auto_tls/);
    await untilLogged(server, `${client.address}: the other side speaks TLS, and this node does not`);
  });

  test("so do a server with manual certificates and such a client agent, whether or not that trusts their CA", async () => {
    startWithoutAutoTls({ enabled: true, ca_file: ownCa, ...certificateOf(hosts, server) });
    await untilLogged(server, "Listening");
    client.start(files.client);
    await untilLogged(client, "different CAs");
    await client.stop();
    client.start(files.client, { KONSUL_RAFT_TLS_CA_FILE: ownCa });
    await untilLogged(client, "a server without auto_tls");
    await untilLogged(server, /no certificate.*a client agent with auto_tls/);
  });
});
