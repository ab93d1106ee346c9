import { renameSync } from "node:fs";
import { join } from "node:path";
import { afterEach, expect, test } from "bun:test";
import { parseAllDocuments } from "yaml";
import { helm } from "../deploy/helm.ts";
import { until } from "../until.ts";
import { cleanUp, konsul, startAgent, temporaryFolder } from "./agent-process.ts";
import { freePorts } from "./free-ports.ts";

afterEach(cleanUp);

const CHART = join(import.meta.dir, "..", "..", "deploy", "helm", "konsul");
/** The only name in the certificate. The certificate has no address, and this machine cannot resolve the name. */
const NAME = "k-0.k-peers.default.svc";
const VALUES = [
  "tls.api.enabled=true",
  "tls.api.secret=api",
  "tls.api.requireClientCertificate=true",
  "agents.enabled=true",
  "agents.joinTokenSecret.name=agents",
  "agents.apiTlsSecret=agents-api",
];

interface Probe {
  readonly exec?: { readonly command: readonly string[] };
}
interface Container {
  readonly env: readonly { readonly name: string; readonly value?: string }[];
  readonly livenessProbe: Probe;
  readonly readinessProbe: Probe;
  readonly startupProbe: Probe;
}
interface Rendered {
  readonly container: Container;
  readonly job: Container;
  readonly clientAgent: Container;
}

/** The rendered chart. This folder replaces the pods' folder of certificates, and this URL their API. */
function render(certificates: string, url: string): Rendered {
  const values = [...VALUES, "image.repository=konsul", "scaleDown.enabled=true", "scaleDown.tokenSecret.name=admin"];
  const child = Bun.spawnSync([helm(), "template", "k", CHART, ...values.flatMap((value) => ["--set", value])]);
  const text = child.stdout.toString().replaceAll("/etc/konsul/api", certificates);
  const documents = parseAllDocuments(text.replaceAll("https://127.0.0.1:8888", url));
  const partOf = (kind: string, path: readonly (string | number)[]): unknown => {
    const json: unknown = documents.find((one) => one.get("kind") === kind)?.toJS();
    return path.reduce((part, name): unknown => Object(part)[name], json);
  };
  const first = ["spec", "template", "spec", "containers", 0];
  return {
    container: Object(partOf("StatefulSet", first)),
    job: Object(partOf("Job", first)),
    clientAgent: Object(partOf("DaemonSet", first)),
  };
}

/** A secret as the chart wants it. */
async function createSecret(host = NAME): Promise<string> {
  const folder = temporaryFolder();
  expect((await konsul(["tls", "ca", "create", "--out", folder])).code).toBe(0);
  const ca = [`--ca=${join(folder, "konsul-ca.pem")}`, `--ca-key=${join(folder, "konsul-ca-key.pem")}`];
  expect((await konsul(["tls", "cert", "create", "--node=k-0", `--host=${host}`, ...ca, `--out=${folder}`])).code).toBe(
    0,
  );
  for (const [from, to] of [
    ["konsul-ca.pem", "ca.crt"],
    ["k-0.pem", "tls.crt"],
    ["k-0-key.pem", "tls.key"],
  ] as const) {
    renameSync(join(folder, from), join(folder, to));
  }
  return folder;
}

test("where the chart requires certificates of clients, its probes and its job show one, and probes need no name service", async () => {
  const certificates = await createSecret();
  const [port = 0] = freePorts(1);
  const url = `https://127.0.0.1:${port}`;
  const { container, job } = render(certificates, url);
  const settings = container.env.filter(({ name }) => name.startsWith("KONSUL_TLS_"));
  const tls = Object.fromEntries(settings.map(({ name, value = "" }) => [name, value]));
  await startAgent(["--dev"], { ...tls, KONSUL_PORT: String(port) }, { isReadyAwaited: false });
  const own = container.env.filter(({ name }) => /^KONSUL_(CA|CLIENT)_/.test(name));
  const environment = Object.fromEntries(own.map(({ name, value = "" }) => [name, value]));
  for (const probe of [container.startupProbe, container.readinessProbe, container.livenessProbe]) {
    const [program, ...words] = probe.exec?.command ?? [];
    expect(program).toBe("konsul");
    await until("the command succeeds", async () => (await konsul(words, { environment })).code, { equals: 0 });
  }
  const bare = { KONSUL_CA_CERT: join(certificates, "ca.crt") };
  const named = `--tls-server-name=${NAME}`;
  const refused = await konsul(["health", "--live", named], { url, environment: bare });
  expect([refused.code, refused.problems]).toEqual([1, expect.not.stringContaining("is not trusted")]);
  const unnamed = await konsul(["health", "--live"], { url, environment });
  expect([unnamed.code, unnamed.problems]).toEqual([1, expect.stringContaining("or --tls-server-name")]);
  const ofJob = Object.fromEntries(job.env.flatMap(({ name, value }) => (value === undefined ? [] : [[name, value]])));
  const peers = await konsul(["cluster", "peers", named, `--http-addr=${url}`], { environment: ofJob });
  expect(peers.problems).toBe("");
}, 300_000);

test("the chart's client agents also require a client certificate, and their probes present one", async () => {
  const certificates = await createSecret("127.0.0.1");
  const [port = 0, peerPort = 0] = freePorts(2);
  const url = `https://127.0.0.1:${port}`;
  const { clientAgent } = render(certificates, url);
  const own = clientAgent.env.filter(({ name }) => /^KONSUL_(TLS|CA|CLIENT)_/.test(name));
  const environment = Object.fromEntries(own.map(({ name, value = "" }) => [name, value]));
  await startAgent(["--data-dir", temporaryFolder(), "--bootstrap", "--raft-bind-addr", `127.0.0.1:${peerPort}`]);
  const flags = ["--client", "--data-dir", temporaryFolder(), "--join", `127.0.0.1:${peerPort}`];
  await startAgent(flags, { ...environment, KONSUL_PORT: String(port) }, { isReadyAwaited: false });
  for (const probe of [clientAgent.livenessProbe, clientAgent.readinessProbe]) {
    const words = probe.exec.command.slice(1);
    await until("the probe succeeds", async () => (await konsul(words, { environment })).code, { equals: 0 });
  }
  const bare = { KONSUL_CA_CERT: join(certificates, "ca.crt") };
  for (const address of [url, url.replace("https", "http")])
    expect((await konsul(["health", "--live"], { url: address, environment: bare })).code).toBe(1);
}, 300_000);
