import {
  BOMB,
  COMPRESSED_COUNT,
  drip,
  FILLER,
  KIB,
  LARGE_KEY,
  open,
  OVERSIZED,
  pour,
  READERS,
  send,
  silent,
  SLOW_CALLERS,
  times,
  UPLOADS,
  type Abuse,
  type Target,
} from "./abuse.ts";

/** Above `limits.max_watchers`. */
const BLOCKING_QUERIES = 11_000;

export function headOf({ token }: Target, request: string, ...fields: readonly string[]): string {
  const own = token === "" ? [] : [`Authorization: Bearer ${token}`];
  return [`${request} HTTP/1.1`, "Host: localhost", ...own, ...fields, "", ""].join("\r\n");
}

/** `prefix`: of the native API or of Consul's. */
export function httpAbuse(prefix: "" | "/v1"): Abuse {
  const [put, txn] = [`PUT ${prefix}/kv/abuse`, prefix === "" ? "POST /kv/txn" : "PUT /v1/txn"];
  return {
    stalled: async (target) => {
      const upload = headOf(target, txn, "Content-Type: application/json", `Content-Length: ${FILLER.length}`);
      await times(UPLOADS, async () => send(target, upload, FILLER.subarray(KIB)));
      const reads = headOf(target, `GET ${prefix}/kv/${LARGE_KEY}`).repeat(READERS.reads);
      await times(READERS.count, async () => (await send(target, reads)).pause());
    },
    oversized: async (target) => {
      const heads = [
        headOf(target, put, `Content-Length: ${OVERSIZED.bytes}`),
        `${headOf(target, put, "Transfer-Encoding: chunked")}${OVERSIZED.bytes.toString(16)}\r\n`,
        `${put} HTTP/1.1\r\nX-Long: `,
      ];
      await times(OVERSIZED.count, async (at) => pour(await send(target, heads[at % heads.length]), OVERSIZED.bytes));
    },
    compressed: async (target) => {
      const head = headOf(target, put, "Content-Encoding: gzip", `Content-Length: ${BOMB.length}`);
      await times(COMPRESSED_COUNT, async () => send(target, head, BOMB));
    },
    slow: async (target) => {
      const head = headOf(target, put, `Content-Length: ${100 * KIB}`);
      await times(SLOW_CALLERS / 2, async () => drip(await open(target), Buffer.from(head)));
      await times(SLOW_CALLERS / 2, async () => drip(await send(target, head), FILLER));
    },
    many: async (target) => {
      const query = headOf(target, `GET ${prefix}/kv/unchanged?index=${await indexAt(target, prefix)}&wait=5m`);
      await times(BLOCKING_QUERIES, async () => send(target, query));
    },
    silent,
  };
}

export async function indexAt({ port, aclToken }: Target, prefix: string): Promise<string> {
  const response = await fetch(`http://127.0.0.1:${port}${prefix}/kv/unchanged`, {
    headers: { Authorization: `Bearer ${aclToken}` },
  });
  return response.headers.get(prefix === "" ? "X-Konsul-Index" : "X-Consul-Index") ?? "";
}
