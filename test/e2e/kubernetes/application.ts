// An application in the Kubernetes cluster. It writes without retries, has a health endpoint that requires a header, and
// makes requests and DNS queries for the test. It runs alone in a pod, so it imports nothing of the repository.
import { Resolver } from "node:dns/promises";

const { API = "", TOKEN = "", HOST_IP, AGENT_PORT } = process.env;
const WRITE_EVERY_MS = 500;

const acknowledged: number[] = [];
const failures: string[] = [];
const checks = { withHeader: 0, withoutHeader: 0 };

/** Each request has a new connection, so that the Service chooses among all its endpoints. `helm test` verifies the certificates. */
async function call(url: string, method = "GET", body?: string) {
  const options = { method, body, headers: { "X-Consul-Token": TOKEN }, keepalive: false };
  return fetch(url, { ...options, tls: { rejectUnauthorized: false }, signal: AbortSignal.timeout(15_000) }).then(
    async (response) => ({ status: response.status, text: await response.text() }),
    (cause: unknown) => ({ status: 0, text: String(cause) }),
  );
}

let count = 0;
async function write() {
  const number = (count += 1);
  const { status, text } = await call(`${API}/v1/kv/writes/${number}`, "PUT", "1");
  if (status === 200) acknowledged.push(number);
  else failures.push(`${new Date().toISOString()} ${status} ${text}`);
}
setInterval(() => void write(), WRITE_EVERY_MS);

const ROUTES = {
  counts: () => ({ acknowledged: acknowledged.length, failures: failures.slice(0, 10), ...checks }),
  /** Which of the first acknowledged writes the cluster lacks. */
  async lost({ first }) {
    const expected = acknowledged.slice(0, first);
    const { status, text } = await call(`${API}/v1/kv/writes/?keys&consistent`);
    if (status !== 200) return null;
    const keys = new Set(JSON.parse(text));
    return expected.filter((number) => !keys.has(`writes/${number}`));
  },
  call: async ({ to, path, method, body }) =>
    call((to === "agent" ? `http://${HOST_IP}:${AGENT_PORT}` : API) + path, method, JSON.stringify(body)),
  async resolve({ name, server }) {
    const resolver = new Resolver({ timeout: 2000, tries: 1 });
    if (server !== undefined) resolver.setServers([server]);
    return resolver.resolve4(name, { ttl: true }).catch(() => []);
  },
};

Bun.serve({
  port: 8080,
  idleTimeout: 60,
  async fetch({ url, headers }) {
    const { pathname, searchParams } = new URL(url);
    if (pathname !== "/health")
      return Response.json(await ROUTES[pathname.slice(1)](JSON.parse(searchParams.get("q"))));
    const hasHeader = headers.get("X-Key") === "k";
    checks[hasHeader ? "withHeader" : "withoutHeader"] += 1;
    return new Response("", { status: hasHeader ? 200 : 401 });
  },
});
