import { randomBytes } from "node:crypto";
import { join } from "node:path";
import { until } from "../../until.ts";
import { KONSUL, startAgent, stopAtCleanUp, temporaryFolder } from "../agent-process.ts";
import { createNetwork, run } from "../network.ts";
import { SickDisk } from "../sick-disk.ts";
import { untilWhole } from "../site.ts";

export const ACL_STALE_MS = 12_000;
const MANAGEMENT = "5c0e7c1e-8f0b-4a53-9d57-3f6a1b2c4d5e";
const FLAGS = [
  "--host=0.0.0.0 --port=8888 --etcd-port=2379 --dns-port=8600 --dns-permissions=all",
  "--insecure --join-token=secret --bootstrap-expect=3",
  `--acl-enabled --acl-initial-management-token=${MANAGEMENT} --acl-max-stale=${ACL_STALE_MS}ms`,
  // Longer timeouts would raise the age at which a server counts as behind.
  "--heartbeat-timeout=3s --election-timeout=3s --leader-lease-timeout=3s",
].flatMap((line) => line.split(" "));
const RULES = [
  { resource: "kv", prefix: "app", capabilities: ["read", "list", "write", "delete"] },
  { resource: "session", capabilities: ["read", "write"] },
];

/** Three servers with ACLs, each in a network namespace. The faults hit the follower whose address is the first. */
export async function startCluster(executable = KONSUL) {
  const network = createNetwork(3);
  stopAtCleanUp(network.remove);
  const addresses = [0, 1, 2].map(network.address);
  const peers = addresses.map((address) => `${address}:7000`);
  const servers = await Promise.all(
    peers.map(async (peer, at) => {
      const data = join(temporaryFolder(), "data");
      const disk = new SickDisk(data, temporaryFolder());
      const own = [`--node-id=node-${at}`, `--data-dir=${data}`, `--raft-bind-addr=${peer}`, `--join=${peers.join()}`];
      const inside = [...network.inside(at), ...disk.inside];
      return { disk, agent: await startAgent([...FLAGS, ...own], {}, { isReadyAwaited: false, executable, inside }) };
    }),
  );
  const urls = addresses.map((address) => `http://${address}:8888`);
  const leader = await untilWhole(urls, MANAGEMENT);
  const follower = (leader + 1) % 3;

  const atLeader = async (request: string, body: object) => {
    const [method, path] = request.split(" ");
    const headers = { "X-Konsul-Token": MANAGEMENT, "Content-Type": "application/json" };
    const response = await fetch(`${urls[leader]}${path}`, { method, headers, body: JSON.stringify(body) });
    if (!response.ok) throw new Error(`${request}: ${await response.text()}`);
    return response.json();
  };
  const register = async (Port: number) =>
    atLeader("PUT /v1/catalog/register", { Node: "app", Address: "192.0.2.2", Service: { Service: "web", Port } });
  await register(80);
  await atLeader("PUT /acl/policies/app", { rules: RULES });
  const token: string = (await atLeader("POST /acl/tokens", { policies: ["app"] })).secret;
  for (const url of urls)
    await until(`${url} has the token`, async () => fetch(`${url}/kv/app`, { headers: { "X-Konsul-Token": token } }), {
      is: ({ status }) => status === 404,
    });

  return {
    addresses: [...addresses.slice(follower), ...addresses.slice(0, follower)],
    /** An application's token. A management token would be exempt from `acl.max_stale`. */
    token,
    disk: servers[follower].disk,
    kill: async () => servers[follower].agent.end("SIGKILL"),
    /** Limits all traffic to the follower. */
    limitLink: (rate: string) => {
      const device = network.cable(follower);
      run("tc", "qdisc", "add", "dev", device, "root", "tbf", "rate", rate, "burst", "4kb", "latency", "400ms");
    },
    /** Sets the port of the only instance of the service `web`, which is 80 at first. */
    register,
    /** Writes so many keys of 100 kB. */
    write: async (count: number) => {
      for (let at = 0; at < count; at++)
        await atLeader(`PUT /kv/other/${at}`, { value: randomBytes(75_000).toString("base64") });
    },
  };
}
