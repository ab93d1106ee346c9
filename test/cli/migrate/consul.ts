// A stand-in for Consul: its ACL objects over HTTP, and a model of its decisions. It uses nothing of the product.
import { serveLocally } from "../../jwt-provider.ts";

export const ANONYMOUS = "00000000-0000-0000-0000-000000000002";
export const MANAGEMENT = "00000000-0000-0000-0000-000000000001";
export const STORED = { Hash: "aGFzaA==", CreateIndex: 9, ModifyIndex: 9 };

/** A rule is `[resource, name, isPrefix, level]`. The model reads `rules`, which is not served. */
export function policyOf(Name, rules, more = {}) {
  const texts = rules.map(([resource, name, isPrefix, level]) => {
    return `${resource}${isPrefix ? "_prefix" : ""} "${name}" { policy = "${level}" }`;
  });
  return { ID: crypto.randomUUID(), Name, Rules: texts.join("\n"), rules, ...STORED, ...more };
}

export function tokenOf(more = {}) {
  return { AccessorID: crypto.randomUUID(), SecretID: crypto.randomUUID(), Local: false, ...STORED, ...more };
}

export const linkTo = ({ ID, Name }) => ({ ID, Name });

/** The test changes the result's fields between runs. */
export async function startConsul(fields = {}) {
  const objects = { policy: [], role: [], token: [], "auth-method": [], "binding-rule": [] };
  const consul = { datacenter: "east", defaultPolicy: "deny", settings: {}, others: {}, ...objects, ...fields };
  const { url } = await serveLocally(async (request) => {
    const path = new URL(request.url).pathname.slice("/v1/".length);
    const headers = { "X-Consul-Index": "9", "X-Consul-Default-ACL-Policy": consul.defaultPolicy };
    const body = JSON.stringify(bodyOf(consul, path), (name, value) => (name === "rules" ? undefined : value));
    return new Response(body ?? "", { status: body === undefined ? 404 : 200, headers });
  });
  return Object.assign(consul, { url });
}

function bodyOf(consul, path) {
  const [area, kind = "", key] = path.split("/");
  if (area === "acl" && key === undefined) return consul[kind.replace(/ies$/, "ys").slice(0, -1)];
  if (area === "acl") return consul[kind].find((one) => [one.ID ?? one.Name, one.AccessorID].includes(key));
  return {
    "catalog/datacenters": [consul.datacenter],
    "status/peers": ["127.0.0.1:8300"],
    "catalog/nodes": [],
    "catalog/services": {},
    "agent/self": { Config: { Datacenter: consul.datacenter }, DebugConfig: consul.settings },
    ...consul.others,
  }[path];
}

const PRECEDENCE = ["deny", "write", "list", "read"];

/** Whether Consul lets this token read or write a key, service or node. Undefined is a token that it does not know. */
export function allows(consul, token, [resource, name, wanted]) {
  if (token === undefined || Date.parse(token.ExpirationTime) < Date.now()) return false;
  const matching = rulesOf(consul, token).filter(
    (rule) => rule[0] === resource && (rule[2] ? name.startsWith(rule[1]) : name === rule[1]),
  );
  const length = ([, pattern, isPrefix]) => (isPrefix ? pattern.length : Infinity);
  const best = matching.filter((rule) => matching.every((other) => length(other) <= length(rule)));
  const level = PRECEDENCE.find((one) => best.some((rule) => rule[3] === one));
  if (level === undefined) return consul.defaultPolicy === "allow";
  return level === "write" || (level !== "deny" && wanted === "read");
}

function rulesOf(consul, token) {
  const linked = (links, all) => (links ?? []).flatMap(({ ID }) => all.filter((one) => one.ID === ID));
  const holders = [token, ...linked(token.Roles, consul.role)];
  const all = (field) => holders.flatMap((holder) => holder[field] ?? []);
  const services = Array.from(
    Map.groupBy(all("ServiceIdentities"), (one) => one.ServiceName),
    ([name, same]) => ({ rules: ofService(name), Datacenters: same.flatMap((one) => one.Datacenters ?? []) }),
  );
  const nodes = all("NodeIdentities").map((one) => ({ rules: ofNode(one.NodeName), Datacenters: [one.Datacenter] }));
  const templated = Array.from(
    Map.groupBy(all("TemplatedPolicies"), (one) => one.TemplateVariables.name),
    ([name, [first]]) => ({ rules: ofNode(name), Datacenters: first.Datacenters }),
  );
  return [...linked(all("Policies"), consul.policy), ...services, ...nodes, ...templated]
    .filter(({ Datacenters }) => !Datacenters?.length || Datacenters.includes(consul.datacenter))
    .flatMap(({ rules }) => rules);
}

const ofNode = (name) => [
  ["node", name, false, "write"],
  ["service", "", true, "read"],
];
const ofService = (name) => [
  ["service", name, false, "write"],
  ["service", "", true, "read"],
  ["node", "", true, "read"],
];
