// An etcd and a Konsul, as their clients and `konsul migrate` see them. Keys are Latin-1 text: one character a byte.
import { startAgent } from "../../api/agent.ts";
import { ETCD, startEtcd } from "../../conformance/etcd/server.ts";
import { freePorts } from "../../e2e/free-ports.ts";
import { konsul } from "../command.ts";

const UNLISTED = "could not be listed completely: users, roles.";

export const withPort = () => ({ "etcd.port": freePorts(1)[0] });

export function clientOf(url: string, token?: string) {
  const headers = token === undefined ? {} : { authorization: token };
  const call = async (path: string, body: object) =>
    (await fetch(`${url}/v3/${path}`, { method: "POST", headers, body: JSON.stringify(body) })).json();
  const done = async (path: string, body: object) => {
    const response = await call(path, body);
    if (response.error !== undefined) throw new Error(`${path}: ${JSON.stringify(response)}`);
    return response;
  };
  return {
    url,
    call,
    grant: async (ID: string, TTL: number) => done("lease/grant", { ID, TTL }),
    renew: async (ID: string) => Number((await done("lease/keepalive", { ID })).result.TTL ?? 0),
    revoke: async (ID: string) => done("kv/lease/revoke", { ID }),
    /** 0: there is no such lease. */
    ttl: async (ID: string) => Number((await done("kv/lease/timetolive", { ID })).grantedTTL ?? 0),
    put: async (key: string, value: string, lease = "0") =>
      done("kv/put", { key: btoa(key), value: btoa(value), lease }),
    delete: async (key: string) => done("kv/deleterange", { key: btoa(key) }),
    /** In the order of their creation, without the migration's record. */
    keys: async (): Promise<{ key: string; value: string; lease: string; created: number; version: number }[]> =>
      ((await done("kv/range", { key: "AA==", range_end: "AA==" })).kvs ?? [])
        .map(({ key, value = "", lease = "0", create_revision, version }) => ({
          key: atob(key),
          value: atob(value),
          lease,
          created: Number(create_revision),
          version: Number(version),
        }))
        .filter(({ key }) => !key.startsWith("konsul/last-migrate"))
        .toSorted((a, b) => a.created - b.created),
  };
}

/** Where no etcd is installed, another agent stands in. */
export async function startPair(settings: Record<string, unknown> = withPort()) {
  const old = ETCD === null ? { url: (await startAgent(withPort())).etcd, stop: async () => {} } : await startEtcd();
  const agent = await startAgent(settings);
  const token = settings["acl.initial_management_token"] as string | undefined;
  const run = async (...words: string[]) => konsul(["migrate", "--from-etcd", old.url, ...words], { url: agent.url });
  const migrate = async (...words: string[]) => {
    const { code, out, problems } = await run("--json", ...words);
    if (out === "") throw new Error(problems);
    const result = JSON.parse(out);
    // An agent that stands in for etcd rejects the lists of users and roles, and the migration reports that.
    const differences = result.differences.filter((line) => ETCD !== null || !line.includes(UNLISTED));
    return { code, ...result, differences };
  };
  return {
    agent,
    etcd: clientOf(old.url),
    next: clientOf(agent.etcd, token),
    run,
    migrate,
    [Symbol.asyncDispose]: old.stop,
  };
}

/** Also after a stall of the agent, which renews all its leases. */
export const hasSwitches = ({ differences }) => differences.some((line) => line.includes("as switched"));

export async function hold(client, id: string, keys: readonly string[], ttl = 600) {
  await client.grant(id, ttl);
  for (const key of keys) await client.put(key, "", id);
}

/** Renews a lease as its holder does. */
export function holding(client, id: string) {
  const timer = setInterval(() => void client.renew(id).catch(() => {}), 300);
  return { [Symbol.dispose]: () => clearInterval(timer) };
}

/** Whole seconds show a renewal in Konsul for certain only if it is a second later than the copy's own. */
export async function afterCopy(): Promise<void> {
  await Bun.sleep(1100);
}
