// How each route that waits or streams is kept open. A route that is missing here fails `slow-lists.test.ts`.
import net from "node:net";
import { ROUTES } from "./requests.ts";

const base64 = (text) => Buffer.from(text).toString("base64");
const range = (prefix) => ({ key: base64(`${prefix}/`), range_end: base64(`${prefix}0`) });

export const LASTING_ROUTES = ROUTES.filter(
  ({ mayWait, path, query }) =>
    mayWait || path.endsWith("/monitor") || query.some(({ name }) => /^(?:index|hash)$/.test(name)),
).map(({ method, path }) => `${method} ${path}`);

/** The IDs of what the test has created. */
export interface Made {
  readonly session: string;
  readonly accessor: string;
  readonly policy: string;
  readonly role: string;
  readonly rule: string;
  readonly query: string;
  /** The lease of the client that queues for a lock. */
  readonly lease: string;
}

/** A request that stays open. `shows`: it returns the marker of the next change. */
export interface Waiting {
  readonly path: string;
  readonly body?: object;
  readonly shows?: true;
  /** It waits without an index. */
  readonly isStream?: true;
}

const showing = (path) => ({ path, shows: true }) as const;
const streaming = (path, body?) => ({ path, body, isStream: true, shows: true }) as const;

export const waitingOf = ({ session, accessor, policy, role, rule, query, lease }: Made): Record<string, Waiting> => ({
  "GET /kv/:key": showing("/kv/w/key"),
  "GET /kv": showing("/kv?key=w/key"),
  "GET /kv/txn": showing("/kv/txn"),
  "GET /kv/": showing("/kv/?prefix=w/"),
  "GET /watch": streaming("/watch?prefix=w/"),
  "GET /services/": showing("/services/"),
  "GET /services/:name": showing("/services/web"),
  "GET /health/service/:name": showing("/health/service/web"),
  "GET /health/checks": showing("/health/checks"),
  "GET /v1/kv/{key}": showing("/v1/kv/w/?recurse"),
  "GET /v1/session/info/{id}": { path: `/v1/session/info/${session}` },
  "GET /v1/session/list": showing("/v1/session/list"),
  "GET /v1/session/node/{node}": showing("/v1/session/node/ext"),
  "GET /v1/catalog/nodes": showing("/v1/catalog/nodes"),
  "GET /v1/catalog/services": showing("/v1/catalog/services"),
  "GET /v1/catalog/service/{name}": showing("/v1/catalog/service/web"),
  "GET /v1/catalog/node/{name}": showing("/v1/catalog/node/ext"),
  "GET /v1/catalog/node-services/{name}": showing("/v1/catalog/node-services/ext"),
  "GET /v1/health/service/{name}": showing("/v1/health/service/web"),
  "GET /v1/health/node/{name}": showing("/v1/health/node/ext"),
  "GET /v1/health/checks/{name}": showing("/v1/health/checks/web"),
  "GET /v1/health/state/{name}": showing("/v1/health/state/any"),
  "GET /v1/agent/service/{id}": showing("/v1/agent/service/own"),
  "GET /v1/agent/monitor": { path: "/v1/agent/monitor", isStream: true },
  "GET /v1/operator/usage": { path: "/v1/operator/usage" },
  "GET /v1/event/list": showing("/v1/event/list"),
  "GET /v1/query": showing("/v1/query"),
  "GET /v1/query/{id}": showing(`/v1/query/${query}`),
  "GET /v1/acl/tokens": { path: "/v1/acl/tokens" },
  "GET /v1/acl/token/{accessor}": { path: `/v1/acl/token/${accessor}` },
  "GET /v1/acl/policies": { path: "/v1/acl/policies" },
  "GET /v1/acl/policy/name/{name}": { path: "/v1/acl/policy/name/fixed" },
  "GET /v1/acl/policy/{id}": { path: `/v1/acl/policy/${policy}` },
  "GET /v1/acl/roles": { path: "/v1/acl/roles" },
  "GET /v1/acl/role/name/{name}": { path: "/v1/acl/role/name/fixed" },
  "GET /v1/acl/role/{id}": { path: `/v1/acl/role/${role}` },
  "GET /v1/acl/auth-methods": { path: "/v1/acl/auth-methods" },
  "GET /v1/acl/auth-method/{name}": { path: "/v1/acl/auth-method/fixed" },
  "GET /v1/acl/binding-rules": { path: "/v1/acl/binding-rules" },
  "GET /v1/acl/binding-rule/{id}": { path: `/v1/acl/binding-rule/${rule}` },
  "POST /v3/watch": streaming("/v3/watch", { create_request: range("w") }),
  "POST /v3/election/observe": streaming("/v3/election/observe", { name: base64("w/election") }),
  "POST /v3/lock/lock": { path: "/v3/lock/lock", body: { name: base64("held"), lease }, isStream: true },
  "POST /v3/election/campaign": {
    path: "/v3/election/campaign",
    body: { name: base64("held"), lease },
    isStream: true,
  },
});

/** Responses that last as long as their client takes to read them. They have the keys under `big/`. */
export const SLOWLY_READ: Record<string, { readonly path: string; readonly body?: object }> = {
  "GET /v1/kv/{key}": { path: "/v1/kv/big/?recurse" },
  "GET /snapshot": { path: "/snapshot" },
  "GET /v1/snapshot": { path: "/v1/snapshot" },
  "POST /v3/kv/rangestream": { path: "/v3/kv/rangestream", body: range("big") },
};

const CONSTANT = "its response is the same for ever";

/** The routes that keep no copy, and why. */
export const WITHOUT_COPY = {
  "PUT /snapshot": "it only receives, and each of its writes is checked",
  "PUT /v1/snapshot": "the same",
  "GET /debug": "its response has no stored data, and is checked after the profile",
  "POST /v3/health/watch": "it sends no stored data, and needs no token",
  "POST /v3/lease/keepalive": "it sends no stored data, and each renewal is checked",
  ...Object.fromEntries(
    `acl/templated-policies acl/replication catalog/connect/{service}
    catalog/gateway-services/{gateway} config/{kind} connect/intentions coordinate/nodes health/connect/{service}
    health/ingress/{service} connect/ca/roots agent/connect/ca/roots`
      .split(/\s+/)
      .map((path) => [`GET /v1/${path}`, CONSTANT]),
  ),
};

/** Sends a request, and stops reading after the first bytes of the response. The function reads the rest. */
export async function stall(url: string, { path, body }: { path: string; body?: object }, secret: string) {
  const socket = net.connect(Number(new URL(url).port), "127.0.0.1").on("error", () => undefined);
  const text = body === undefined ? "" : JSON.stringify(body);
  const headers = [
    `Host: 127.0.0.1`,
    `Authorization: Bearer ${secret}`,
    `Content-Length: ${text.length}`,
    "Connection: close",
  ];
  socket.write(`${body === undefined ? "GET" : "POST"} ${path} HTTP/1.1\r\n${headers.join("\r\n")}\r\n\r\n${text}`);
  const closed = new Promise((resolve) => {
    socket.on("close", resolve);
  });
  const parts: Buffer[] = [];
  await new Promise<void>((resolve) => {
    socket.on("data", (part) => {
      if (parts.push(part) > 1) return;
      socket.pause();
      resolve();
    });
  });
  return async () => {
    socket.resume();
    await closed;
    return Buffer.concat(parts);
  };
}
