// The agents that recorded requests and commands go to, by the names that these have for them.
import { cpSync, mkdirSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { KONSUL, startAgent, temporaryFolder } from "../e2e/agent-process.ts";
import { freePorts } from "../e2e/free-ports.ts";
import { until } from "../until.ts";
import type { Values } from "./answers.ts";
import { openOldFolder, unpackFolders, untilReady } from "./old-folders.ts";
import { recordedPath, type Release } from "./releases.ts";

export async function startAskedAgents(release: Release) {
  const dir = temporaryFolder("promises");
  cpSync(recordedPath(release), dir, { recursive: true });
  cpSync(unpackFolders(release), join(dir, "offline"), { recursive: true });
  mkdirSync(join(dir, "bin"));
  symlinkSync(KONSUL, join(dir, "bin", "consul"));
  const [dns, json] = freePorts(2);
  const native = async (...flags: string[]) => {
    const own = [`--data-dir=${temporaryFolder("promises")}`, `--node-name=${release.node}`, ...flags];
    return (await startAgent(own, { KONSUL_DNS_PORT: "0" })).url;
  };
  const open = "--checks-allow=127.0.0.0/8";
  const agents: Values = {
    url: await native(open, "--http-cors-origins=https://a.example"),
    guarded: await native("--acl-enabled"),
    guarded2: await native("--acl-enabled"),
  };
  if (release.hasConsulApi) {
    Object.assign(agents, {
      guarded3: await native("--acl-enabled"),
      consul: await native(open),
      consul2: await native(open),
      dns: await native(open, `--dns-port=${dns}`),
      hcl: await startAsConsul(dir, "agent.hcl", -1),
      json: await startAsConsul(dir, "agent.json", json),
    });
  }
  const cluster = release.folders.find(({ name }) => name === "three-clean");
  const three = (await openOldFolder(release, cluster)).map(({ url }) => url);
  const deadhost = `127.0.0.1:${hangingUp().port}`;
  const { port } = new URL(agents.url);
  return {
    urls: [...Object.values(agents), ...three],
    dnsPorts: { dns, json },
    values: { ...agents, ...(await rolesOf(three)), dir, port, deadhost, dead: `http://${deadhost}` },
  };
}

async function startAsConsul(dir: string, file: string, dnsPort: number) {
  const [port] = freePorts(1);
  const flags = [`-config-file=${join(dir, file)}`, `-http-port=${port}`, `-dns-port=${dnsPort}`];
  const more = { isReadyAwaited: false, executable: join(dir, "bin", "consul") };
  const agent = await startAgent([...flags, `-data-dir=${temporaryFolder("promises")}`], {}, more);
  const url = `http://127.0.0.1:${port}`;
  await untilReady(url, agent);
  return url;
}

function hangingUp() {
  const socket = { open: (client) => void client.terminate(), data: () => undefined };
  const server = Bun.listen({ hostname: "127.0.0.1", port: 0, socket });
  server.unref();
  return server;
}

async function rolesOf(three: readonly string[]) {
  return until("three healthy nodes agree on the leader", async () => {
    const seen = await Promise.all(three.map(async (url) => (await fetch(`${url}/cluster/status`)).json()));
    const id = seen[0].leader?.id;
    if (id !== undefined && seen.every(({ state, leader }) => state === "healthy" && leader?.id === id)) {
      const at = Number(id.slice(1)) - 1;
      const other = (at + 1) % 3;
      return { leader: three[at], follower: three[other], leaderid: id, followerid: `n${other + 1}` };
    }
    return undefined;
  });
}
