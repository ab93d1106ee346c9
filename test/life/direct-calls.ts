// What an application asks of one server, in each API. Its token is no management token, which `acl.max_stale` exempts.
export const PULSE = "pulse";
const WRITTEN = `${PULSE}-direct`;
const RANGE = { key: btoa(PULSE) };

export interface DirectCall {
  readonly request: string;
  readonly body?: string | object;
  /** The counter in the response to a read. A write has none. */
  readonly counterIn?: (body: any) => string | number;
  readonly isLinearizable?: boolean;
}

export const DIRECT_CALLS: readonly DirectCall[] = [
  { request: `PUT /kv/${WRITTEN}`, body: "1" },
  { request: `GET /kv/${PULSE}`, counterIn: ({ value }) => value },
  { request: `GET /kv/${PULSE}?consistent`, counterIn: ({ value }) => value, isLinearizable: true },
  { request: `PUT /v1/kv/${WRITTEN}`, body: "1" },
  { request: `GET /v1/catalog/service/${PULSE}`, counterIn: ([instance]) => instance?.ServicePort },
  { request: `GET /v1/kv/${PULSE}?consistent`, counterIn: ([{ Value }]) => atob(Value), isLinearizable: true },
  { request: "POST /v3/kv/put", body: { key: btoa(WRITTEN) } },
  { request: "POST /v3/kv/range", body: RANGE, counterIn: ({ kvs }) => atob(kvs[0].value), isLinearizable: true },
  {
    request: "POST /v3/kv/txn",
    body: { success: [{ request_range: RANGE }] },
    counterIn: ({ responses }) => atob(responses[0].response_range.kvs[0].value),
    isLinearizable: true,
  },
];
