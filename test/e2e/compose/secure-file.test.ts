// Runs the services of deploy/docker-compose-secure.yml without a Docker engine, which few machines have.
import { cpSync, readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { afterEach, expect, test } from "bun:test";
import { parse } from "yaml";
import { requires } from "../../requires.ts";
import { cleanUp, konsul } from "../agent-process.ts";
import { adminOf, Container } from "../containers.ts";
import { createNetwork, type Network } from "../network.ts";

let network: Network | undefined;

afterEach(async () => {
  await cleanUp();
  network?.remove();
});

const read = (path) => readFileSync(join(import.meta.dir, "..", "..", "..", path), "utf8");

test.if(requires("network namespaces"))("the secure Compose file forms a cluster from konsul init", async () => {
  const text = read("deploy/docker-compose-secure.yml").replaceAll(/\$\{\w+:-(.*?)\}/g, "$1");
  const { files, ...servers } = parse(text.replaceAll("$$", "$"), { merge: true }).services;
  const names = Object.keys(servers);
  network = createNetwork(4);
  const hosts = names.map((name) => [name]);
  const [copier, ...containers] = [3, 0, 1, 2].map((at) => new Container(network, at, hosts));
  expect((await konsul(["init", `--servers=${names.join(",")}`, `--out=${copier.own("/prod")}`])).code).toBe(0);

  expect(await copier.run([...files.entrypoint, ...files.command])).toMatchObject({ code: 0 });
  const { uid, mode } = statSync(copier.own("/etc/konsul/server.yaml"));
  expect([uid, mode & 0o777]).toEqual([Number(/--uid (\d+)/.exec(read("deploy/Dockerfile"))[1]), 0o400]);
  expect(readdirSync(copier.own("/etc/konsul")).toSorted()).toEqual(["ca.pem", "server.yaml"]);
  for (const [at, { command, environment }] of Object.values(servers).entries()) {
    cpSync(copier.own("/etc/konsul"), containers[at].own("/etc/konsul"), { recursive: true });
    containers[at].start(command, { KONSUL_DATA_DIR: "/data", ...environment });
  }

  const admin = adminOf(copier.own("/prod"));
  expect(await copier.run(["konsul", "cluster", "wait", "--voters=3"], admin)).toMatchObject({ code: 0 });
  for (const [at, { environment }] of Object.values(servers).entries()) {
    const exec = async (...words) => containers[at].run(["konsul", ...words], environment);
    expect(await exec("cluster", "wait", "--ready")).toMatchObject({ code: 0 });
    expect(await exec("kv", "put", "a", "1", `--token=${admin.KONSUL_TOKEN}`)).toMatchObject({ code: 0 });
    expect((await exec("kv", "put", "a", "2")).code).toBe(1);
  }
  const status = JSON.parse((await copier.run(["konsul", "cluster", "status", "--json"], admin)).out);
  expect(status.nodes.map(({ address }) => address).toSorted()).toEqual(names.map((name) => `${name}:7000`));
});
