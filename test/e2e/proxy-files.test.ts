// The proxy files of the manual, before a cluster from `konsul init`. Only addresses, ports and paths are replaced.
import { afterEach, expect, test } from "bun:test";
import { randomBytes } from "node:crypto";
import { copyFileSync, writeFileSync } from "node:fs";
import { $ } from "bun";
import { requires } from "../requires.ts";
import { until } from "../until.ts";
import { cleanUp, KONSUL, konsul, launchAgent, temporaryFolder } from "./agent-process.ts";
import { freePorts } from "./free-ports.ts";
import { startHaproxy, startNginx } from "./proxy-process.ts";
import { testedBlock } from "./runbooks/pages.ts";

const HOSTS = ["127.0.0.10", "127.0.0.11", "127.0.0.12"];

afterEach(cleanUp);

for (const [name, startProxy] of Object.entries({ nginx: startNginx, haproxy: startHaproxy }))
  test.if(requires("linux", "openssl", name))(`the manual's file for ${name} serves a secured cluster`, async () => {
    const folder = temporaryFolder();
    const [port, httpPort, peerPort] = freePorts(3);
    await konsul(["init", `--servers=${HOSTS.join(",")}`, "--load-balancer=konsul.example.com", `--out=${folder}`]);
    const variable = async (key: string) => $`sh -c ${`. ${folder}/admin.env && printf %s "$${key}"`}`.text();
    writeFileSync(`${folder}/konsul-ca.pem`, await variable("KONSUL_CA_CERT"));
    const subject = ["-subj", "/CN=proxy", "-addext", "subjectAltName=IP:127.0.0.1"];
    await $`openssl req -x509 -newkey rsa:2048 -nodes ${subject} -out proxy.pem -keyout proxy.pem.key`
      .cwd(folder)
      .quiet();
    const servers = HOSTS.map((host) =>
      launchAgent([
        `--config=${folder}/server.yaml`,
        `--data-dir=${folder}/${host}`,
        `--node-name=${host.replaceAll(".", "-")}`,
        `--host=${host}`,
        `--port=${httpPort}`,
        `--raft-bind-addr=${host}:${peerPort}`,
        `--raft-advertise-addr=${host}:${peerPort}`,
        `--join=${HOSTS.map((one) => `${one}:${peerPort}`).join(",")}`,
        "--dns-port=0",
      ]),
    );
    const headers = { "X-Konsul-Token": await variable("KONSUL_TOKEN") };
    const tls = { ca: ["proxy.pem", "konsul-ca.pem"].map((file) => Bun.file(`${folder}/${file}`)) };
    for (const host of HOSTS) {
      const read = async () => fetch(`https://${host}:${httpPort}/cluster/status`, { headers, tls });
      const status = async () => read().then(async (response) => response.json(), String);
      await until(`${host} knows the whole cluster`, status, { is: (body) => body.failure_tolerance === 1 });
    }
    const file = testedBlock("reference/networks.md", name)
      .replaceAll("10.0.1.", "127.0.0.")
      .replaceAll(":8888", `:${httpPort}`)
      .replace(/:?443 ssl/, `127.0.0.1:${port} ssl`)
      .replaceAll("/etc/ssl/konsul", folder);
    await startProxy(file, port);
    const call = async (path: string, init: RequestInit = {}) =>
      fetch(`https://127.0.0.1:${port}${path}`, { headers, tls, redirect: "manual", ...init });
    const put = async (path: string, body: BodyInit) => (await call(path, { method: "PUT", body })).status;

    expect((await call("/ui/")).status).toBe(200);
    for (const key of ["a", "b", "c"]) expect(await put(`/kv/${key}`, randomBytes(500_000))).toBe(200);
    const backup = await (await call("/snapshot")).bytes();
    expect(backup.length).toBeGreaterThan(1024 * 1024);
    expect(await put("/snapshot?check", backup)).toBe(200);

    const events = (await call("/watch?key=watched")).body.pipeThrough(new TextDecoderStream());
    const index = (await call("/kv/watched?consistent")).headers.get("x-konsul-index");
    const blocked = call(`/kv/watched?raw&index=${index}`);
    expect(await put("/kv/watched", "new")).toBe(200);
    expect(await (await blocked).text()).toBe("new");
    let received = "";
    for await (const text of events) if ((received += text).includes("watched")) break;
    expect(received).toContain("watched");

    await servers[0].end("SIGTERM");
    for (const host of HOSTS) expect(await put(`/kv/${host}`, "1")).toBe(200);
  });

for (const [name, startProxy] of Object.entries({ nginx: startNginx, haproxy: startHaproxy }))
  test.if(requires("linux", name))(`${name} on a server's host passes no bootstrap on`, async () => {
    const cwd = temporaryFolder();
    const [port, httpPort] = freePorts(2);
    await $`${KONSUL} tls ca create && ${KONSUL} tls cert create --node=proxy --host=konsul.example.com --host=127.0.0.1`
      .cwd(cwd)
      .quiet();
    copyFileSync(`${cwd}/proxy-key.pem`, `${cwd}/proxy.pem.key`);
    const certificate = [`--tls-cert-file=${cwd}/proxy.pem`, `--tls-key-file=${cwd}/proxy-key.pem`];
    launchAgent([`--data-dir=${cwd}/data`, `--port=${httpPort}`, "--dns-port=0", "--acl-enabled", ...certificate]);
    const tls = { ca: Bun.file(`${cwd}/konsul-ca.pem`) };
    const statusOf = async (at: number, path: string, method = "GET") =>
      (await fetch(`https://127.0.0.1:${at}${path}`, { method, tls }).catch(() => undefined))?.status;
    await until("the server is ready", async () => statusOf(httpPort, "/health/ready"), { equals: 200 });
    const file = testedBlock("reference/networks.md", name)
      .replaceAll(/10\.0\.1\.\d+:8888/g, `127.0.0.1:${httpPort}`)
      .replace(/:?443 ssl/, `127.0.0.1:${port} ssl`)
      .replaceAll("/etc/ssl/konsul", cwd);
    await startProxy(file, port);
    expect(await statusOf(port, "/acl/bootstrap", "POST")).toBe(403);
    expect(await statusOf(port, "/v1/acl/bootstrap", "PUT")).toBe(403);
    expect(await statusOf(httpPort, "/acl/bootstrap", "POST")).toBe(200);
  });
