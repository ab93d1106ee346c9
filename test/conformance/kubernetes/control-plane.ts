// A kube-apiserver and a controller manager from the PATH, and a client for them.
import { generateKeyPairSync } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { tracked } from "../../e2e/agent-process.ts";
import { freePorts } from "../../e2e/free-ports.ts";
import { reportLog, until } from "../../until.ts";
import { authorityOf, CLIENT, type Store } from "./stores.ts";

const TOKEN = "administrator";

export type ControlPlane = Awaited<ReturnType<typeof startControlPlane>>;

export async function startControlPlane(store: Store, moreFlags = "") {
  const { folder, endpoints } = store;
  const [port] = freePorts(1);
  const url = `https://127.0.0.1:${port}`;
  const start = (program: string, flags: string) => {
    const log = join(folder, `${program}.log`);
    const forget = reportLog(program, () => readFileSync(log, "utf8"));
    const child = Bun.spawn([program, ...flags.trim().split(/\s+/)], {
      cwd: folder,
      stdio: ["ignore", "ignore", Bun.file(log)],
    });
    void child.exited.then(() => child.signalCode === "SIGKILL" && forget());
    tracked(child);
  };
  const options = {
    tls: { ca: authorityOf(store) },
    headers: { authorization: `Bearer ${TOKEN}`, "content-type": "application/json" },
  };
  const send = async (method: string, path: string, body?: object) =>
    fetch(url + path, { ...options, method, body: JSON.stringify(body) });
  const { privateKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });
  writeFileSync(join(folder, "accounts.pem"), privateKey.export({ type: "pkcs1", format: "pem" }));
  writeFileSync(join(folder, "tokens.csv"), `${TOKEN},admin,admin,system:masters\n`);
  start(
    "kube-apiserver",
    `--etcd-servers=${endpoints.join()} --etcd-cafile=konsul-ca.pem --etcd-certfile=${CLIENT}.pem --etcd-keyfile=${CLIENT}-key.pem
     --etcd-compaction-interval=10s --bind-address=127.0.0.1 --advertise-address=127.0.0.1 --secure-port=${port}
     --endpoint-reconciler-type=none --tls-cert-file=server.pem --tls-private-key-file=server-key.pem
     --token-auth-file=tokens.csv --service-cluster-ip-range=10.0.0.0/24 --service-account-issuer=${url}
     --service-account-key-file=accounts.pem --service-account-signing-key-file=accounts.pem ${moreFlags}`,
  );
  await until("kube-apiserver is ready", async () => (await send("GET", "/readyz").catch(() => undefined))?.ok);
  const config = {
    clusters: [{ name: "a", cluster: { server: url, "certificate-authority": "konsul-ca.pem" } }],
    users: [{ name: "a", user: { token: TOKEN } }],
    contexts: [{ name: "a", context: { cluster: "a", user: "a" } }],
    "current-context": "a",
  };
  writeFileSync(join(folder, "kubeconfig"), JSON.stringify(config));
  start("kube-controller-manager", "--kubeconfig=kubeconfig --secure-port=0 --flex-volume-plugin-dir=plugins");
  /** @throws Error unless the request succeeds */
  const call = async (method: string, path: string, body?: object) => {
    const response = await send(method, path, body);
    if (!response.ok) throw new Error(`${method} ${path}: ${response.status} ${await response.text()}`);
    return response.json();
  };
  /** Collects the names of the objects that are added from now on. */
  const watch = async (path: string) => {
    const { metadata } = await call("GET", `${path}?limit=1`);
    const { body } = await send("GET", `${path}?watch&resourceVersion=${metadata.resourceVersion}`);
    const added = new Set<string>();
    const read = async (): Promise<void> => {
      let rest = "";
      for await (const text of body.pipeThrough(new TextDecoderStream())) {
        const lines = (rest + text).split("\n");
        rest = lines.pop();
        for (const { type, object } of lines.map((line) => JSON.parse(line)))
          if (type === "ADDED") added.add(object.metadata.name);
      }
    };
    read().catch(() => undefined);
    return added;
  };
  return { send, call, watch };
}
