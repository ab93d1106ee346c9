// etcd's port under clients that are not ours.
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { copyFileSync, existsSync, mkdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { startAgent, stopAgents, temporaryFolder } from "../../api/agent.ts";
import { tlsSettings } from "../../api/tls-settings.ts";
import { freePorts } from "../../e2e/free-ports.ts";
import { requires } from "../../requires.ts";
import { until } from "../../until.ts";
import { buildH2spec, goCase } from "./go-client.ts";

/** The port also serves HTTP/1.1, so an invalid preface gets status 400 before the connection is closed. */
const H2SPEC_TOLERATED = ["Sends invalid connection preface"];

const agents = {};
let ca: string;

beforeAll(async () => {
  const folder = temporaryFolder();
  ca = join(folder, "konsul-ca.pem");
  const [plain, secure] = freePorts(2);
  agents["http"] = await startAgent({ "etcd.port": plain });
  agents["https"] = await startAgent({ "etcd.port": secure, ...(await tlsSettings(folder)) });
});
afterAll(stopAgents);

const urlOf = (scheme: string): string => agents[scheme].etcd.replace("http", scheme);
const flagsOf = (scheme: string) => ({ endpoints: urlOf(scheme), ...(scheme === "https" ? { ca } : {}) });

async function run(command: readonly string[], cwd?: string): Promise<string> {
  const child = Bun.spawn([...command], { cwd, stderr: "pipe" });
  return (await Promise.all([child.stdout.text(), child.stderr.text()])).join("");
}

describe.each(["http", "https"])("by %s", (scheme) => {
  test.if(requires("go"))("Go's watch continues after large values", async () => {
    expect(await goCase("watch-large-values", flagsOf(scheme))).toEqual({ events: 20 });
  });

  test.if(requires("go"))("calls succeed beside ten lists of 12 MB on their connection", async () => {
    expect(await goCase("calls-beside-large-lists", flagsOf(scheme))).toEqual({ ok: 140 });
  });

  const http2 = scheme === "https" ? "--http2" : "--http2-prior-knowledge";
  test.if(requires("curl")).each([
    ["1.1", "--http1.1"],
    ["2", http2],
  ])("curl gets JSON, probes and metrics by HTTP/%s", async (version, flag) => {
    const curl = async (path: string, ...more: string[]) => {
      const text = await run([
        "curl",
        "-sS",
        flag,
        "--cacert",
        ca,
        "-w",
        "\n%{http_version} %{http_code}",
        urlOf(scheme) + path,
        ...more,
      ]);
      const [, body, used, status] = /^(.*)\n(\S+) (\d+)$/s.exec(text) ?? [];
      expect([path, used], text).toEqual([path, version]);
      return `${status} ${body}`;
    };
    const put = JSON.stringify({ key: btoa(`curl/${version}`), value: btoa("1") });
    expect(await curl("/v3/kv/put", "-d", put)).toStartWith('200 {"header"');
    expect((await agents[scheme].call(`GET /kv/curl/${version}?raw`)).text).toBe("1");
    expect(await curl("/v3beta/kv/range", "-d", put)).toMatch(/^200 .*"count":"1"/);
    expect(await curl("/v3/kv/put", "-d", "{")).toStartWith("400 ");
    expect(await curl("/v3/maintenance/hashkv", "-d", "{}")).toMatch(/^200 .*"hash"/);
    const id = `758786916584341069${version[0]}`;
    expect(await curl("/v3/lease/grant", "-d", `{"TTL":60,"ID":${id}}`)).toContain(`"ID":"${id}"`);
    const renewed = await curl("/v3/lease/keepalive", "-d", `{"ID":${id}}{"ID":"2"}`);
    expect(renewed.match(/"ID":"\d+"/g)).toEqual([`"ID":"${id}"`, '"ID":"2"']);
    const range = '{"request_range":{"key":"YQ==","limit":9223372036854775807}}';
    const compare = '{"key":"YQ==","target":"MOD","result":"LESS","mod_revision":9223372036854775807}';
    const txn = `{"compare":[${compare}],"success":[{"request_put":{"key":"YQ=="}},${range}]}`;
    expect(await curl("/v3/kv/txn", "-d", txn)).toMatch(/^200 .*"succeeded":true/);
    for (const path of ["/health", "/health?serializable=true"])
      expect(await curl(path)).toStartWith('200 {"health":"true"');
    for (const path of ["/livez", "/readyz", "/readyz?verbose"]) expect(await curl(path)).toBe("200 ok\n");
    expect(await curl("/version")).toContain("etcdserver");
    expect(await curl("/version", "--head")).toStartWith("200 ");
    expect(await curl("/metrics")).toContain("konsul_http_requests_total");
    for (const path of ["/kv/a", "/v3/../kv/a"]) expect(await curl(path, "--path-as-is")).toStartWith("404 This port");
    const large = join(temporaryFolder(), "large");
    await Bun.write(large, " ".repeat(5_000_000));
    expect(await curl("/v3/kv/put", "--data-binary", `@${large}`)).toStartWith("413 ");
  });

  test.if(requires("go"))("h2spec passes", async () => {
    const h2spec = await buildH2spec();
    const tls = scheme === "https" ? ["--tls", "--insecure"] : [];
    const port = new URL(urlOf(scheme)).port;
    const report = await run([
      h2spec,
      "--host=127.0.0.1",
      `--port=${port}`,
      "--path=/version",
      "--strict",
      "--timeout=20",
      ...tls,
    ]);
    const failures = report.split("Failures:")[1] ?? "";
    expect(
      [failures.match(/(?<=× \d+: ).*/g) ?? [], /(\d+) tests, \d+ passed, (\d+) skipped/.exec(report)?.slice(1)],
      failures,
    ).toEqual([H2SPEC_TOLERATED, ["146", "0"]]);
  });

  test.if(requires("node"))("grpc-js reads, writes, watches and renews", async () => {
    const directory = await installGrpcJs();
    // grpc-js sends the host as the TLS server name, and Node.js refuses an IP address there.
    const url = urlOf(scheme).replace("127.0.0.1", "localhost");
    const result = await run(["node", "client.cjs", url, ca], directory);
    expect(result).toBe(
      `${JSON.stringify({ listed: 30, events: 30, renewed: "60", missing: "EtcdLeaseInvalidError" })}\n`,
    );
  });

  test.if(requires("linux", "ss"))("a connection has TCP keep-alive", async () => {
    await fetch(`${urlOf(scheme)}/version`, { tls: { ca: readFileSync(ca, "utf8") } });
    // While the response is unacknowledged, ss shows the retransmission timer instead.
    await until("ss shows the keep-alive timer", () => run(["ss", "-tno", `sport = :${new URL(urlOf(scheme)).port}`]), {
      is: (sockets) => sockets.includes("keepalive"),
    });
  });
});

test.if(requires("go"))("a connection survives the cancellation of 2,000 streams", async () => {
  expect(await goCase("cancel-many-streams", flagsOf("http"))).toEqual({ events: 1 });
});

test.if(requires("go"))(
  "tokens in metadata, gzip, 64-bit IDs, any authority and the health protocol work",
  async () => {
    const agent = await startAgent({ "etcd.port": freePorts(1)[0], "acl.enabled": true });
    const token = (await agent.call("POST /acl/bootstrap")).body.secret;
    expect(await goCase("grpc-features", { endpoints: agent.etcd, token })).toEqual({
      "no token": expect.stringContaining("user name is empty"),
      authorization: "<nil>",
      bearer: "<nil>",
      authority: "<nil>",
      gzip: "<nil>",
      "gzip bomb": expect.stringContaining("ResourceExhausted"),
      "gzip stream": "9223372036854775807",
      "watch ID": "9223372036854775807",
      health: "SERVING",
      "unknown service": expect.stringContaining("NotFound"),
    });
  },
);

/** Apart from the project's own packages, which every test run has to install. */
async function installGrpcJs(): Promise<string> {
  const directory = join(import.meta.dir, "../../../.cache/grpc-js");
  mkdirSync(directory, { recursive: true });
  for (const name of ["package.json", "client.cjs"])
    copyFileSync(join(import.meta.dir, "grpc-js", name), join(directory, name));
  const log = await run([process.execPath, "install", "--ignore-scripts"], directory);
  if (!existsSync(join(directory, "node_modules/etcd3"))) throw new Error(log);
  return directory;
}
