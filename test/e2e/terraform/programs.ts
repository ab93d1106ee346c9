// The real Terraform with its Consul provider, and the real Consul. Neither contacts another host.
import { copyFileSync, existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { rootCertificates } from "node:tls";
import { createKey, pemOf, serveLocally, signJwt } from "../../jwt-provider.ts";
import type { Requirement } from "../../requires.ts";
import { reportLog, until } from "../../until.ts";
import { temporaryFolder, tracked } from "../agent-process.ts";
import { freePorts } from "../free-ports.ts";

/** The directories into which `scripts/test` installs conda-forge's packages. */
const CACHE = join(import.meta.dir, "..", "..", "..", ".cache");
const TERRAFORM_BIN = join(CACHE, "terraform", "bin", "terraform");
const MIRROR = join(CACHE, "terraform", "plugins");
const CONSUL_BIN = join(CACHE, "consul", "bin", "consul");

export const TERRAFORM: Requirement = [
  "terraform and its Consul provider from micromamba",
  existsSync(TERRAFORM_BIN) && existsSync(MIRROR),
];
export const CONSUL: Requirement = ["consul from micromamba", existsSync(CONSUL_BIN)];

export const MANAGEMENT = "11111111-2222-4333-8444-555555555555";

/** A working directory with these files of this directory, and an empty state. */
export async function initTerraform(...files: readonly string[]) {
  const cwd = temporaryFolder("konsul-terraform");
  for (const file of files) copyFileSync(join(import.meta.dir, file), join(cwd, file));
  const mirror = `provider_installation {\n  filesystem_mirror {\n    path = ${JSON.stringify(MIRROR)}\n  }\n}\n`;
  writeFileSync(join(cwd, ".terraformrc"), mirror);
  const key = createKey("ES256");
  const environment = {
    HOME: cwd,
    CHECKPOINT_DISABLE: "1",
    CONSUL_HTTP_TOKEN: MANAGEMENT,
    TF_CLI_CONFIG_FILE: join(cwd, ".terraformrc"),
    TF_VAR_ca_cert: rootCertificates[0],
    TF_VAR_jwt: signJwt(key, {}),
    TF_VAR_soon: new Date(Date.now() + 12 * 3_600_000).toISOString().slice(0, 19),
    TF_VAR_public_key: pemOf(key),
  };

  async function run(url: string, command: string, ...flags: readonly string[]) {
    const env = { ...environment, CONSUL_HTTP_ADDR: url };
    const words = [TERRAFORM_BIN, command, "-no-color", "-input=false", ...flags];
    const child = tracked(Bun.spawn(words, { cwd, env, stderr: "pipe" }));
    const [out, problems] = await Promise.all([child.stdout.text(), child.stderr.text()]);
    if ((await child.exited) !== 0) throw new Error(`terraform ${command} failed:\n${problems}`);
    return out;
  }

  await run("", "init");
  return {
    apply: async (url: string, ...flags: readonly string[]) => run(url, "apply", "-auto-approve", ...flags),
    /** The planned actions as Terraform prints them; empty: there are none. */
    plan: async (url: string) => {
      const out = await run(url, "plan");
      return out.includes("No changes.") ? "" : out.slice(out.indexOf("Terraform will perform"));
    },
    /** The resource types in the state. */
    types: (): ReadonlySet<string> => {
      const { resources } = JSON.parse(readFileSync(join(cwd, "terraform.tfstate"), "utf8"));
      return new Set(resources.filter(({ mode }) => mode === "managed").map(({ type }) => type));
    },
  };
}

/** One server with ACLs. Returns its URL. */
export async function startConsul() {
  const cwd = temporaryFolder("konsul-consul");
  const [http, server, serf_lan] = freePorts(3);
  const settings = {
    server: true,
    bootstrap: true,
    node_name: "old",
    data_dir: "data",
    bind_addr: "127.0.0.1",
    disable_update_check: true,
    performance: { raft_multiplier: 1 },
    ports: { http, server, serf_lan, serf_wan: -1, dns: -1 },
    acl: { enabled: true, default_policy: "deny", tokens: { master: MANAGEMENT, agent: MANAGEMENT } },
  };
  writeFileSync(join(cwd, "consul.json"), JSON.stringify(settings));
  const log = join(cwd, "consul.log");
  const words = [CONSUL_BIN, "agent", "-config-file=consul.json"];
  const child = tracked(Bun.spawn(words, { cwd, env: { CHECKPOINT_DISABLE: "1" }, stdout: Bun.file(log) }));
  void child.exited.then(reportLog("consul", () => readFileSync(log, "utf8")));
  const url = `http://127.0.0.1:${http}`;
  await until("Consul has ACLs, and its server in the catalog", async () => {
    const nodes = await ask(url, "catalog/nodes").catch(() => []);
    return nodes.length > 0 && ask(url, "acl/policies").catch(() => false);
  });
  return url;
}

/** The provider sends the fields of later versions, which Consul 1.7 rejects even if they are empty. This proxy omits them. */
export async function startProxy(consul: string): Promise<string> {
  const omitEmpty = (name: string, value: unknown): unknown =>
    /^[A-Z]/.test(name) && ["null", '""', "0", "false", "[]"].includes(JSON.stringify(value)) ? undefined : value;
  const { url } = await serveLocally(async (request) => {
    const { pathname, search } = new URL(request.url);
    const [method, text] = [request.method, await request.text()];
    const isStrict = text !== "" && /^\/v1\/(?:catalog|query)/.test(pathname);
    const body = isStrict ? JSON.stringify(JSON.parse(text, omitEmpty)) : text || undefined;
    const headers = { "x-consul-token": MANAGEMENT, "accept-encoding": "identity" };
    return fetch(consul + pathname + search, { method, headers, body });
  });
  return url;
}

/** A GET in Consul's API, or a PUT of this body. */
export async function ask(url: string, path: string, body?: object) {
  const write = body === undefined ? {} : { method: "PUT", body: JSON.stringify(body) };
  const response = await fetch(`${url}/v1/${path}`, { ...write, headers: { "x-consul-token": MANAGEMENT } });
  if (!response.ok) throw new Error(`${path}: ${await response.text()}`);
  return response.json();
}
