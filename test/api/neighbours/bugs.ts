// Ordinary bugs of an application, in each API that has them. Each runs until it has used up a limit.
import { randomBytes } from "node:crypto";
import { until } from "../../until.ts";
import { senderOf, WATCHERS_MAX } from "./shared-cluster.ts";

const PADDING = "x".repeat(8000);
const META = Object.fromEntries(Array.from({ length: 16 }, (_, at) => [`field${at}`, "x".repeat(500)]));

export interface Run {
  readonly agent: { readonly url: string; readonly etcd: string };
  readonly token: string;
  readonly team: string;
  /** Closes the watches. */
  readonly signal?: AbortSignal;
}

let count = 0;

/** A limit takes thousands of small rows, and on a busy machine each round trip is slow. */
const SMALL_ROWS_AT_ONCE = 64;

/** `requestOf` gives the arguments of a write that adds to the state. */
const leak =
  (requestOf: (team: string, number: number) => unknown[], length = 8) =>
  async (run: Run) => {
    const send = senderOf(run.agent, run.token);
    const burst = async () => {
      const responses = await Promise.all(
        Array.from({ length }, async () => send(...requestOf(run.team, (count += 1)))),
      );
      // A client agent accepts a registration that the servers reject.
      return responses.map(({ text, headers }) =>
        headers.has("x-konsul-pending") ? "max_state_bytes" : text.slice(0, 300),
      );
    };
    const isFull = (text: string) => /max_state_bytes|database space exceeded/.test(text);
    await until("the leak is rejected", burst, { is: (texts) => texts.every(isFull), everyMs: 0 });
  };

/** `isRejected` opens one watch, and resolves only if the agent ends it for its limit. */
const watchLeak = (isRejected: (run: Run) => Promise<boolean>) => async (run: Run) => {
  let rejectedCount = 0;
  for (let at = 0; at < WATCHERS_MAX + 3; at += 1)
    isRejected(run).then(
      (is) => (rejectedCount += Number(is)),
      () => undefined,
    );
  await until("the watches above the limit are rejected", () => rejectedCount, { is: (now) => now >= 3 });
};

async function streamHas(response: Response, mark: string) {
  let text = "";
  for await (const part of response.body.pipeThrough(new TextDecoderStream()))
    if ((text += part).includes(mark)) return true;
  return false;
}

export const BUGS = {
  "a leak of keys": {
    native: leak((team, at) => [`PUT /kv/${team}/leak/${at}`, { value: PADDING }]),
    Consul: leak((team, at) => [`PUT /v1/kv/${team}/leak/${at}`, PADDING]),
    etcd: leak((team, at) => ["POST /v3/kv/put", { key: btoa(`${team}/leak/${at}`), value: btoa(PADDING) }]),
  },
  "a leak of sessions": {
    native: leak(() => ["POST /sessions", { ttl: "1h", name: "x".repeat(200) }], SMALL_ROWS_AT_ONCE),
    Consul: leak(() => ["PUT /v1/session/create", { TTL: "3600s", Name: "x".repeat(200) }], SMALL_ROWS_AT_ONCE),
    etcd: leak(() => ["POST /v3/lease/grant", { TTL: 3600 }], SMALL_ROWS_AT_ONCE),
  },
  "a leak of instances": {
    Consul: leak((team, at) => ["PUT /v1/agent/service/register", { Name: `${team}-leak`, ID: `i${at}`, Meta: META }]),
  },
  "a loop with idempotency keys": {
    native: leak(
      (team, at) => [`PUT /kv/${team}/progress`, { value: "1" }, { "idempotency-key": `k${at}` }],
      SMALL_ROWS_AT_ONCE,
    ),
  },
  "a loop that deletes nothing": {
    native: leak(
      (team, at) => [`DELETE /kv/${team}/absent`, undefined, { "idempotency-key": `k${at}` }],
      SMALL_ROWS_AT_ONCE,
    ),
  },
  "a large value that is rewritten in a loop": {
    Consul: async ({ agent, token, team }: Run) => {
      const send = senderOf(agent, token);
      for (let at = 0; at < 60; at += 1) await send(`PUT /v1/kv/${team}/blob`, randomBytes(200_000));
    },
  },
  "a leak of watches": {
    native: watchLeak(async ({ agent, token, team, signal }) => {
      const response = await fetch(`${agent.url}/watch?prefix=${team}/`, {
        headers: { "x-konsul-token": token },
        signal,
      });
      return streamHas(response, "too many blocking queries");
    }),
    Consul: watchLeak(async ({ agent, token, team, signal }) => {
      const [url, options] = [`${agent.url}/v1/kv/${team}/quiet`, { headers: { "x-consul-token": token }, signal }];
      const index = (await fetch(url, options)).headers.get("x-consul-index");
      return (await fetch(`${url}?index=${index}`, options)).status === 429;
    }),
    etcd: watchLeak(async ({ agent, token, team, signal }) => {
      const body = JSON.stringify({ create_request: { key: btoa(`${team}/quiet`) } });
      const response = await fetch(`${agent.etcd}/v3/watch`, {
        method: "POST",
        body,
        headers: { authorization: token },
        signal,
      });
      return streamHas(response, "max_etcd_watches");
    }),
  },
};
