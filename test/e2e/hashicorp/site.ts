// Three servers and a client agent with ACLs, run as `consul`, for the real Nomad and Vault. See scripts/test-hashicorp.
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { networkInterfaces } from "node:os";
import { join } from "node:path";
import type { Requirement } from "../../requires.ts";
import { reportLog, until } from "../../until.ts";
import { KONSUL, temporaryFolder, tracked } from "../agent-process.ts";
import { testedBlock } from "../runbooks/pages.ts";

const BIN = process.env["KONSUL_HASHICORP_BIN"];
const isIsolated = Object.values(networkInterfaces()).every((all) => all.every(({ internal }) => internal));

/** The programs use their default ports, and must not be able to reach another host. */
export const HASHICORP: Requirement = ["a run by scripts/test-hashicorp", BIN !== undefined && isIsolated];

export const MANAGEMENT = "11111111-2222-4333-8444-555555555555";
export const SERVERS = ["127.0.1.1", "127.0.1.2", "127.0.1.3"];
export const CLIENT = "127.0.0.1";

export type Site = Awaited<ReturnType<typeof startSite>>;

export async function startSite(serverEnvironment = {}) {
  const folder = temporaryFolder("konsul-hashicorp");
  mkdirSync(join(folder, "bin"));
  for (const name of ["consul", "konsul"]) symlinkSync(KONSUL, join(folder, "bin", name));
  const base = {
    PATH: `${folder}/bin:${BIN}:${process.env["PATH"]}`,
    HOME: folder,
    CHECKPOINT_DISABLE: "1",
  };
  const write = (name: string, text: string) => writeFileSync(join(folder, name), text);

  function start(name: string, command: string[], environment = {}) {
    const file = join(folder, `${name}.log`);
    write(`${name}.log`, "");
    const env = { ...base, ...environment };
    const child = tracked(Bun.spawn(["sh", "-c", 'exec "$@" >> "$0" 2>&1', file, ...command], { cwd: folder, env }));
    const log = () => readFileSync(file, "utf8");
    const forget = reportLog(name, log);
    void child.exited.then(forget);
    return {
      log,
      kill: async () => {
        child.kill("SIGKILL");
        await child.exited;
      },
    };
  }

  /** Runs shell commands as an operator. */
  async function attempt(script: string, environment = {}) {
    const operator = { CONSUL_HTTP_TOKEN: MANAGEMENT, KONSUL_TOKEN: MANAGEMENT, KONSUL_HTTP_ADDR: `${CLIENT}:8500` };
    const env = { ...base, ...operator, ...environment };
    const child = tracked(Bun.spawn(["bash", "-euo", "pipefail", "-c", script], { cwd: folder, env, stderr: "pipe" }));
    const [out, problems] = await Promise.all([child.stdout.text(), child.stderr.text()]);
    return { isOk: (await child.exited) === 0, out: out.trim(), problems };
  }

  async function sh(script: string, environment = {}) {
    const { isOk, out, problems } = await attempt(script, environment);
    if (!isOk) throw new Error(`${script}\n${out}\n${problems}`);
    return out;
  }

  function startAgent(address: string) {
    const isServer = address !== CLIENT;
    const name = isServer ? `server-${address.at(-1)}` : "client";
    const settings = {
      node_name: name,
      data_dir: name,
      bind_addr: address,
      client_addr: address,
      retry_join: SERVERS,
      encrypt: Buffer.alloc(32, 1).toString("base64"),
      performance: { raft_multiplier: 5 },
      acl: { enabled: true, default_policy: "deny", ...(isServer && { tokens: { initial_management: MANAGEMENT } }) },
      ...(isServer && { server: true, bootstrap_expect: 3 }),
    };
    write(`${name}.json`, JSON.stringify(settings));
    return start(name, ["consul", "agent", "-config-file", `${name}.json`], serverEnvironment);
  }

  const agents = new Map([...SERVERS, CLIENT].map((address) => [address, startAgent(address)]));
  const untilTolerant = async () =>
    until("any one server may fail", async () => (await get("/v1/operator/autopilot/health"))?.FailureTolerance === 1);
  await untilTolerant();

  return {
    folder,
    agents,
    write,
    start,
    sh,
    attempt,
    /** Writes a block of the manual to a file of its name. */
    copy: (page: string, name: string) => write(name, testedBlock(page, name)),
    /** Runs `work` after a SIGKILL of the leader, and then restarts that server. */
    async withoutLeader(work: () => Promise<unknown>) {
      const [address] = (await until("there is a leader", async () => get("/v1/status/leader"))).split(":");
      await agents.get(address).kill();
      await work().finally(() => agents.set(address, startAgent(address)));
      await untilTolerant();
    },
  };
}

/** The JSON body of a successful response; undefined: there was none. */
export async function json(url: string, init: RequestInit = {}) {
  const response = await fetch(url, init).catch(() => undefined);
  return response?.ok === true ? response.json() : undefined;
}

/** At the client agent. */
export async function get(path: string, token = MANAGEMENT) {
  return json(`http://${CLIENT}:8500${path}`, { headers: { authorization: `Bearer ${token}` } });
}
