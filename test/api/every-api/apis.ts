// Each API, by the requests and the formats in which it differs from the others. A request is `[line, body]`.
import * as M from "../../../src/api/etcd/messages.ts";
import type { TestAgent } from "../agent.ts";
import { connect, key } from "../etcd-client.ts";

/** The key `a` in etcd's JSON. */
const A = "YQ==";

/** A blocking query on the key `a`. `rejected` resolves to true if it is over the limit. */
const blockingQuery = (path: string) => async (agent: TestAgent) => {
  const index = (await agent.call("GET /kv/a")).headers.get("x-konsul-index");
  const abort = new AbortController();
  const sent = fetch(`${agent.url}${path}?index=${index}&wait=5m`, { signal: abort.signal });
  return { rejected: sent.then(({ status }) => status === 429).catch(() => false), close: () => abort.abort() };
};

export const APIS = {
  Konsul: {
    get: ["GET /kv/a"],
    put: ["PUT /kv/a", '{"value": "some text"}'],
    invalid: ["PUT /kv/a?cas=x", "1"],
    heartbeat: (session) => [`PUT /sessions/${session}/renew`],
    operator: ["POST /acl/tokens", { policies: [] }],
    /** Browsers send a POST without a preflight request. */
    post: ["POST /sessions"],
    backups: "/snapshot",
    routeOfPut: "/kv/*",
    optionsOfKey: 405,
    operations: {
      put: ["PUT /kv/a", "1"],
      get: ["GET /kv/a"],
      list: ["GET /kv/?prefix=a"],
      txn: ["POST /kv/txn", { operations: [{ op: "set", key: "a", value: "2" }] }],
      acquire: ["PUT /kv/lock?acquire=SESSION", "1"],
      release: ["PUT /kv/lock?release=SESSION", "1"],
      delete: ["DELETE /kv/a"],
      "delete-tree": ["DELETE /kv/a?recurse"],
    },
    statuses: { unknownToken: 401, unavailable: 503, encoded: 415 },
    unknownOutcome: /may or may not have happened/,
    isOwnError: ({ headers, body }) =>
      headers.get("content-type").startsWith("application/json") && body.request_id === headers.get("x-request-id"),
    wait: blockingQuery("/kv/a"),
  },
  "Consul's API": {
    get: ["GET /v1/kv/a"],
    put: ["PUT /v1/kv/a", '{"value": "some text"}'],
    invalid: ["PUT /v1/kv/a?cas=x", "1"],
    heartbeat: (session) => [`PUT /v1/session/renew/${session}`],
    operator: ["PUT /v1/acl/token", {}],
    post: ["POST /v1/operator/raft/transfer-leader"],
    backups: "/v1/snapshot",
    routeOfPut: "/v1/kv/{key}",
    optionsOfKey: 200,
    operations: {
      put: ["PUT /v1/kv/a", "1"],
      get: ["GET /v1/kv/a"],
      list: ["GET /v1/kv/a?recurse"],
      txn: ["PUT /v1/txn", [{ KV: { Verb: "set", Key: "a", Value: "Mg==" } }]],
      acquire: ["PUT /v1/kv/lock?acquire=SESSION", "1"],
      release: ["PUT /v1/kv/lock?release=SESSION", "1"],
      delete: ["DELETE /v1/kv/a"],
      "delete-tree": ["DELETE /v1/kv/a?recurse"],
    },
    statuses: { unknownToken: 403, unavailable: 500, encoded: 415 },
    unknownOutcome: /may or may not have happened/,
    isOwnError: ({ headers, text }) =>
      headers.get("content-type") === "text/plain; charset=utf-8" && !text.startsWith("{"),
    wait: blockingQuery("/v1/kv/a"),
  },
  // It has no operator actions, backups or GET of a key.
  "etcd's API": {
    get: ["POST /v3/kv/range", { key: A }],
    put: ["POST /v3/kv/put", `{"key": "${A}", "value": "MQ=="}`],
    invalid: ["POST /v3/kv/put", "{"],
    heartbeat: () => ["POST /v3/lease/keepalive", { ID: "7" }],
    post: ["POST /v3/kv/range", { key: A }],
    routeOfPut: "/v3/kv/put",
    operations: {
      put: ["POST /v3/kv/put", { key: A }],
      get: ["POST /v3/kv/range", { key: A }],
      list: ["POST /v3/kv/range", { key: A, range_end: "Yg==" }],
      txn: ["POST /v3/kv/txn", { success: [{ request_put: { key: A } }] }],
      delete: ["POST /v3/kv/deleterange", { key: A }],
      "delete-tree": ["POST /v3/kv/deleterange", { key: A, range_end: "Yg==" }],
    },
    statuses: { unknownToken: 401, unavailable: 503, encoded: 400 },
    unknownOutcome: /request timed out/,
    isOwnError: ({ body }) => typeof body.code === "number" && body.error === body.message,
    wait: async (agent: TestAgent) => {
      const client = connect(agent.etcd);
      const watch = client.stream("Watch/Watch", [M.WatchRequest, M.WatchResponse], () => undefined);
      watch.send({ create_request: key("a") });
      return { rejected: watch.ended.then((status) => status["grpc-status"] === "8"), close: client.close };
    },
  },
};
