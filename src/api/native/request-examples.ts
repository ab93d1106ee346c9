import type { RequestExample } from "../http/index.ts";

const KEY = { key: "example/greeting" };
const NAME = { name: "example" };
const VALUE = { value: "hello" };
const POLICY = { rules: [{ resource: "kv", prefix: "example/", capabilities: ["read"] }] };
const BINDING = { auth_method: "example", bind_type: "role", bind_name: "example" };
const OIDC = { auth_method: "<OIDC method>" };
const REDIRECT_URI = "http://localhost:8550/oidc/callback";
/** For a route that replaces the object whose ID the caller enters. A valid body would strip a real token of its policies. */
const REPLACEMENT = { body: "<the new definition, with the fields of the schema>" };

const CONSUL_NAME = { Name: "example-v1" };
const CONSUL_DESCRIPTION = { Description: "example" };
const CONSUL_QUERY = { ...CONSUL_NAME, Service: { Service: "example" } };
const CONSUL_POLICY = { ...CONSUL_NAME, Rules: 'key_prefix "example/" { policy = "read" }' };
const CONSUL_BINDING = { AuthMethod: "example-v1", BindType: "role", BindName: "example-v1" };
const CONSUL_METHOD = {
  ...CONSUL_NAME,
  Type: "jwt",
  Config: { JWTValidationPubKeys: ["<public key>"], BoundAudiences: ["konsul"] },
};

/**
 * What Swagger UI prefills, by operation. Without an example, it would send every field of a body's schema.
 *
 * Somebody will execute these on a production cluster. So they name only objects called `example`, grant no
 * policy, and prefill no parameter of a `DELETE`. A value that only the caller knows is a `<placeholder>`.
 */
export const REQUEST_EXAMPLES: Readonly<Record<string, RequestExample>> = {
  "PUT /kv/{key}": { parameters: KEY, body: VALUE },
  "GET /kv/{key}": { parameters: KEY },
  "PUT /kv": { parameters: KEY, body: VALUE },
  "GET /kv": { parameters: KEY },
  "PUT /kv/": { parameters: { prefix: "example/", revert: "now", dry_run: "true" }, body: {} },
  "PUT /kv/txn": { body: VALUE },
  "POST /kv/txn": { body: { operations: [{ op: "set", ...KEY, ...VALUE }] } },
  "PUT /register": { body: { ...NAME, port: 8080 } },
  "GET /services/{name}": { parameters: NAME },
  "PUT /health/check/{id}": { parameters: { id: "service:example" }, body: { status: "passing" } },
  "POST /snapshot/saved": { body: { index: "<index>", size_bytes: "<size>" } },
  "POST /sessions": { body: { ttl: "1m" } },
  "POST /cluster/transfer": { body: { to: "<node ID>" } },
  "POST /cluster/join": { body: { address: "<peer address>" } },
  // Even an empty body would store a configuration, which overrides the settings of the servers.
  "PUT /cluster/autopilot": { body: { dead_server_after: "<duration>" } },
  "POST /datacenters/{name}/invitation": { body: {} },
  "POST /datacenters": { body: { invitation: "<invitation>" } },
  "POST /acl/bootstrap": { body: {} },
  "POST /acl/tokens": { body: { description: "example", policies: [], ttl: "1h" } },
  "PUT /acl/tokens/{id}": REPLACEMENT,
  "PUT /acl/policies/{name}": { parameters: NAME, body: POLICY },
  "POST /acl/preview": { body: POLICY },
  "GET /acl/explain": { parameters: { permission: "kv:read" } },
  "PUT /acl/roles/{name}": { parameters: NAME, body: { policies: [] } },
  "PUT /acl/auth-methods/{name}": {
    parameters: NAME,
    body: { type: "jwt", config: { jwt_validation_pub_keys: ["<public key>"], bound_audiences: ["konsul"] } },
  },
  "POST /acl/binding-rules": { body: BINDING },
  "PUT /acl/binding-rules/{id}": REPLACEMENT,
  "POST /acl/login": { body: { auth_method: "example", bearer_token: "<JWT>" } },
  "POST /acl/login/dry-run": { body: { auth_method: "example", claims: { sub: "example" } } },
  "POST /acl/oidc/auth-url": { body: { ...OIDC, redirect_uri: REDIRECT_URI, client_nonce: "<nonce>" } },
  "POST /acl/oidc/callback": { body: { ...OIDC, client_nonce: "<nonce>", response: "<query of the redirect>" } },
  "POST /acl/oidc/device": { body: OIDC },
  "POST /acl/oidc/device/token": { body: { ...OIDC, device_code: "<device code>" } },

  "PUT /v1/kv/{key}": { parameters: KEY, body: "hello" },
  "GET /v1/kv/{key}": { parameters: KEY },
  "PUT /v1/txn": { body: [{ KV: { Verb: "set", Key: KEY.key, Value: "aGVsbG8=" } }] },
  "PUT /v1/session/create": { body: { TTL: "1m" } },
  "PUT /v1/catalog/register": { body: { Node: "example", Address: "192.0.2.1" } },
  "PUT /v1/catalog/deregister": { body: { Node: "example" } },
  "PUT /v1/catalog/copy": { body: { Node: "example", ServiceID: "example-v1", Service: CONSUL_NAME } },
  "POST /v1/query": { body: CONSUL_QUERY },
  "PUT /v1/query/{id}": REPLACEMENT,
  "PUT /v1/agent/service/register": { body: { ...CONSUL_NAME, Port: 8080 } },
  // Without a service, the check would be the node's, and its expiry would fail all services there.
  "PUT /v1/agent/check/register": { body: { Name: "example", ServiceID: "example-v1", TTL: "1h" } },
  "PUT /v1/agent/check/update/{id}": { parameters: { id: "example" }, body: { Status: "passing" } },
  "PUT /v1/agent/token/{kind}": { parameters: { kind: "agent" }, body: { Token: "" } },
  // This route also sets the omitted fields, so every complete example would change some cluster's configuration.
  "PUT /v1/operator/autopilot/configuration": { body: "<the configuration, as GET returns it>" },
  "PUT /v1/event/fire/{name}": { parameters: NAME, body: "hello" },
  "PUT /v1/coordinate/update": { body: {} },
  "PUT /v1/acl/bootstrap": { body: {} },
  "PUT /v1/acl/token": { body: { ...CONSUL_DESCRIPTION, ExpirationTTL: "1h" } },
  "PUT /v1/acl/token/{accessor}": REPLACEMENT,
  "PUT /v1/acl/token/{accessor}/clone": { body: CONSUL_DESCRIPTION },
  "PUT /v1/acl/policy": { body: CONSUL_POLICY },
  "PUT /v1/acl/policy/{id}": REPLACEMENT,
  "PUT /v1/acl/role": { body: CONSUL_NAME },
  "PUT /v1/acl/role/{id}": REPLACEMENT,
  "POST /v1/acl/templated-policy/preview/{name}": { parameters: { name: "builtin/service" }, body: CONSUL_NAME },
  "PUT /v1/acl/auth-method": { body: CONSUL_METHOD },
  "PUT /v1/acl/auth-method/{name}": { parameters: { name: "example-v1" }, body: CONSUL_METHOD },
  "PUT /v1/acl/binding-rule": { body: CONSUL_BINDING },
  "PUT /v1/acl/binding-rule/{id}": REPLACEMENT,
  "POST /v1/acl/login": { body: { AuthMethod: "example-v1", BearerToken: "<JWT>" } },
  "POST /v1/acl/oidc/auth-url": { body: { AuthMethod: "<OIDC method>", RedirectURI: REDIRECT_URI } },
  "POST /v1/acl/oidc/callback": { body: { AuthMethod: "<OIDC method>", State: "<state>", Code: "<code>" } },
};
