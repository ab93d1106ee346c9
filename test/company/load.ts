import type { Company, Instance, Team, TeamName } from "./company.ts";
import type { Key } from "./keys.ts";

/** Any server or client agent. */
export interface Target {
  readonly url: string;
  /** Undefined: ACLs are disabled. */
  readonly token?: string | undefined;
  readonly tls?: Bun.TLSOptions;
}

export interface CheckResult {
  readonly status: "passing" | "warning" | "critical";
  readonly output: string;
}

const PASSING: CheckResult = { status: "passing", output: "GET /health: 200 OK" };
const CONCURRENCY = 16;
/** Stays below the size limit of a transaction, as large values are more than this many keys apart. */
const OPERATIONS_MAX = 128;

/**
 * The target's management token creates the hosts, policies and tokens, and each team's token writes the rest. Returns
 * the teams' secrets, or none without ACLs, once the target has applied everything.
 */
export async function loadCompany(
  target: Target,
  { hosts, teams }: Company,
): Promise<Partial<Record<TeamName, string>>> {
  const tokens: Partial<Record<TeamName, string>> = {};
  if (target.token !== undefined) for (const team of teams) tokens[team.name] = await createToken(target, team);
  await forEach(hosts, async ({ name, address, zone }) =>
    send(target, "PUT /v1/catalog/register", { Node: name, Address: address, NodeMeta: { zone } }),
  );
  // A follower authorizes by its own state, which must have the tokens and hosts.
  await catchUp(target);
  for (const { name, instances, keys } of teams) {
    const asTeam = { ...target, token: tokens[name] };
    await forEach(instances, async (instance) => register(asTeam, instance));
    await writeKeys(asTeam, keys);
  }
  await catchUp(target);
  return tokens;
}

/** Registers an instance on its host. Nothing runs its check, which keeps this result. */
export async function register(target: Target, instance: Instance, result: CheckResult = PASSING): Promise<void> {
  const { service, id, host, port, tags, meta } = instance;
  await send(target, "PUT /v1/catalog/register", {
    Node: host.name,
    SkipNodeUpdate: true,
    Service: { Service: service, ID: id, Address: host.address, Port: port, Tags: tags, Meta: meta },
    Check: { CheckID: `service:${id}`, Name: "ready", ServiceID: id, Status: result.status, Output: result.output },
  });
}

export async function writeKeys(target: Target, keys: readonly Key[]): Promise<void> {
  for (let at = 0; at < keys.length; at += OPERATIONS_MAX) {
    const operations = keys
      .slice(at, at + OPERATIONS_MAX)
      .map(({ key, value }) => ({ op: "set", key, value_base64: Buffer.from(value).toString("base64") }));
    await send(target, "POST /kv/txn", { operations });
  }
}

/** Sends a request such as `PUT /kv/a`, and returns the fields of its response. @throws Error unless it succeeds */
export async function send(
  { url, token = "", tls = {} }: Target,
  request: string,
  body?: unknown,
): Promise<Record<string, unknown>> {
  const [method = "", path = ""] = request.split(" ");
  const headers = { "Content-Type": "application/json", "X-Konsul-Token": token, "X-Konsul-Forward": "true" };
  const response = await fetch(`${url}${path}`, { method, headers, tls, body: JSON.stringify(body) });
  const text = await response.text();
  if (!response.ok) throw new Error(`${request}: ${response.status} ${text}`);
  return text === "" ? {} : JSON.parse(text);
}

async function createToken(target: Target, { name, rules }: Team): Promise<string> {
  const policy = `team-${name}`;
  await send(target, `PUT /acl/policies/${policy}`, { rules });
  const { secret } = await send(target, "POST /acl/tokens", { description: policy, policies: [policy] });
  return String(secret);
}

async function forEach<T>(items: readonly T[], write: (item: T) => Promise<unknown>): Promise<void> {
  for (let at = 0; at < items.length; at += CONCURRENCY)
    await Promise.all(items.slice(at, at + CONCURRENCY).map(write));
}

async function catchUp(target: Target): Promise<void> {
  await send(target, "GET /health/ready?consistent");
}
