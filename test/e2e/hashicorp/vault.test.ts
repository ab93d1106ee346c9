// "Vault" in docs/reference/programs.md with the real Vault. The tests build on each other.
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { requires } from "../../requires.ts";
import { until } from "../../until.ts";
import { cleanUp, stopAtCleanUp } from "../agent-process.ts";
import { testedBlock } from "../runbooks/pages.ts";
import { get, HASHICORP, json, startSite, type Site } from "./site.ts";

const PORTS = [8200, 8210];
let site: Site;
let root = "";
let unsealKey = "";
const vaults = new Map();

const urlOf = (port: number) => `http://127.0.0.1:${port}`;

async function vault(port: number, request: string, body?: object) {
  const [method, path] = request.split(" ");
  const init = { method, headers: { "X-Vault-Token": root }, body: body && JSON.stringify(body) };
  const response = await fetch(`${urlOf(port)}/v1/${path}`, init).catch(() => undefined);
  return { isOk: response?.ok === true, body: await response?.json().catch(() => undefined) };
}

async function patiently(port: number, request: string, body?: object) {
  return (await until(`Vault takes ${request}`, async () => vault(port, request, body), { is: ({ isOk }) => isOk }))
    .body;
}

async function startVault(port: number) {
  const listener = `listener "tcp" {\n address = "127.0.0.1:${port}"\n tls_disable = true\n}`;
  site.write(`vault-${port}.hcl`, `${listener}\napi_addr = "${urlOf(port)}"\ndisable_mlock = true\n`);
  const command = ["vault", "server", "-config=storage.hcl", `-config=vault-${port}.hcl`];
  vaults.set(port, site.start(`vault-${port}`, command, { CONSUL_HTTP_TOKEN: await site.sh("cat vault.token") }));
  await patiently(port, "GET sys/seal-status");
}

/** The ports of the healthy instances with this tag. */
async function registered(tag: string) {
  return (await get(`/v1/health/service/vault?passing&tag=${tag}`))?.map(({ Service }) => Service.Port);
}

afterAll(cleanUp);

describe.if(requires(HASHICORP, "jq"))("Vault", () => {
  beforeAll(async () => {
    site = await startSite({ KONSUL_HISTORY_EXCLUDE: "vault/" });
    for (const name of ["vault-policy.hcl", "storage.hcl"]) site.copy("reference/programs.md", name);
    await site.sh(testedBlock("reference/programs.md", "vault:token"));
    for (const port of PORTS) await startVault(port);
  });

  test("registers its servers as sealed, and then as active and standby", async () => {
    const checks = async () => (await get("/v1/health/checks/vault"))?.map(({ Status }) => Status);
    await until("both servers are sealed", checks, { equals: ["critical", "critical"] });
    const { body } = await vault(PORTS[0], "PUT sys/init", { secret_shares: 1, secret_threshold: 1 });
    root = body.root_token;
    unsealKey = body.keys[0];
    await patiently(PORTS[0], "PUT sys/unseal", { key: unsealKey });
    await until("the first server is active", async () => registered("active"), { equals: [PORTS[0]] });
    await patiently(PORTS[1], "PUT sys/unseal", { key: unsealKey });
    await until("the second server is a standby", async () => registered("standby"), { equals: [PORTS[1]] });
    await patiently(PORTS[0], "POST sys/mounts/secret", { type: "kv" });
  });

  test("stores long keys, and leaves no old ciphertext in the history", async () => {
    const path = `secret/${"k".repeat(1100)}`;
    for (const value of ["old", "new"]) await patiently(PORTS[0], `PUT ${path}`, { value });
    expect((await patiently(PORTS[0], `GET ${path}`)).data).toEqual({ value: "new" });
    await patiently(PORTS[0], "POST sys/rotate");
    const { versions, excluded } = await get("/kv/vault/core/keyring?versions");
    expect([excluded, ...versions.slice(1).map(({ erased }) => erased)]).toEqual([true, true]);
  });

  test("keeps every acknowledged write when Konsul's leader dies, and then its own active server", async () => {
    const acknowledged: number[] = [];
    let count = 0;
    let isWriting = true;
    stopAtCleanUp(() => void (isWriting = false));
    const writeNext = async () => {
      const at = (count += 1);
      if ((await vault(PORTS[at % 2], `PUT secret/n/${at}`, { at })).isOk) acknowledged.push(at);
      return !isWriting;
    };
    const writing = until("the writes end", writeNext, { everyMs: 20, withinMs: 300_000 });
    const untilMore = async () => {
      const wanted = acknowledged.length + 20;
      await until("Vault acknowledges more writes", () => acknowledged.length >= wanted);
    };
    await untilMore();
    await site.withoutLeader(untilMore);
    const [active] = await until("one server is active", async () => registered("active"), {
      is: (ports) => ports?.length === 1,
    });
    const standby = PORTS.find((port) => port !== active);
    await site.withoutLeader(async () => {
      await vaults.get(active).kill();
      await until("the standby takes over", async () => registered("active"), { equals: [standby] });
      await untilMore();
    });
    isWriting = false;
    await writing;
    // It has taken over with an empty cache, so these come from Konsul.
    for (const at of acknowledged) expect((await patiently(standby, `GET secret/n/${at}`)).data).toEqual({ at });
    await startVault(active);
    await patiently(active, "PUT sys/unseal", { key: unsealKey });
    await until("the restarted server is a standby", async () => registered("standby"), { equals: [active] });
  });

  test("issues tokens with roles, and revokes them after Konsul's leader has died", async () => {
    const [port] = await registered("active");
    await site.sh(testedBlock("reference/programs.md", "vault:secrets-engine"), {
      VAULT_ADDR: urlOf(port),
      VAULT_TOKEN: root,
    });
    await site.sh("consul kv put app/colour blue; consul kv put other/colour red");
    const { data, lease_id } = await patiently(port, "GET consul/creds/app");
    const read = async (key: string) => json(`http://127.0.0.1:8500/v1/kv/${key}?token=${data.token}`);
    expect([(await read("app/colour"))?.length, await read("other/colour")]).toEqual([1, undefined]);
    await site.sh(`consul acl policy create -name other -rules 'key_prefix "other/" { policy = "read" }'
      consul acl role update -id $(consul acl role read -name app -format json | jq -r .ID) -policy-name other`);
    await until("the token has the role's new policy", async () => read("other/colour"));

    const grants = { consul_policies: "other", service_identities: "web:dc1", node_identities: "web-1:dc1" };
    await patiently(port, "POST consul/roles/web", grants);
    await site.withoutLeader(async () => {
      const web = (await patiently(port, "GET consul/creds/web")).data;
      expect(await get("/v1/acl/token/self", web.token)).toMatchObject({
        Policies: [{ Name: "other" }],
        ServiceIdentities: [{ ServiceName: "web", Datacenters: ["dc1"] }],
        NodeIdentities: [{ NodeName: "web-1", Datacenter: "dc1" }],
      });
      await patiently(port, "PUT sys/leases/revoke", { lease_id, sync: true });
    });
    const accessors = (await get("/v1/acl/tokens")).map(({ AccessorID }) => AccessorID);
    expect([accessors.includes(data.accessor), await read("app/colour")]).toEqual([false, undefined]);
  });
});
