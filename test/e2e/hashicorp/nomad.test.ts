// "Nomad" in docs/reference/programs.md with the real Nomad. The tests build on each other.
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { requires } from "../../requires.ts";
import { until } from "../../until.ts";
import { cleanUp } from "../agent-process.ts";
import { testedBlock } from "../runbooks/pages.ts";
import { get, HASHICORP, json, SERVERS, startSite, type Site } from "./site.ts";

const TASK = "global:default:web:web:server:consul_default";
let site: Site;

const nomad = async (path: string) => json(`http://127.0.0.1:4646/v1/${path}`);
const instances = async (service = "web") => get(`/v1/health/service/${service}?passing`);
const logins = async () => get("/v1/acl/tokens?authmethod=nomad-workloads");

async function startNomad(name: string, address: string, more: object) {
  const settings = {
    name,
    data_dir: join(site.folder, name),
    bind_addr: address,
    advertise: { http: address, rpc: address, serf: address },
    disable_update_check: true,
    client: {
      enabled: true,
      network_interface: "lo",
      cpu_total_compute: 4000,
      options: {
        "fingerprint.denylist": "env_aws,env_gce,env_azure,env_digitalocean",
        "driver.allowlist": "raw_exec",
      },
    },
    ...more,
  };
  site.write(`${name}.json`, JSON.stringify(settings));
  site.write("driver.hcl", 'plugin "raw_exec" {\n config {\n enabled = true\n }\n}\n');
  const files = ["consul.hcl", "driver.hcl", `${name}.json`].map((file) => `-config=${file}`);
  return site.start(name, ["nomad", "agent", ...files], { CONSUL_HTTP_TOKEN: await site.sh("cat nomad.token") });
}

async function untilPages(text: string) {
  const pageOf = async ({ Service }) =>
    fetch(`http://${Service.Address}:${Service.Port}`).then(
      async (response) => (await response.text()).trim(),
      () => undefined,
    );
  const pages = async () => Promise.all((await instances())?.map(pageOf) ?? []);
  await until("both instances serve the page", pages, { equals: [text, text] });
}

afterAll(cleanUp);

describe.if(requires(HASHICORP, "jq", "python3"))("Nomad", () => {
  beforeAll(async () => {
    site = await startSite();
    for (const name of ["nomad-policy.hcl", "consul.hcl", "web.nomad.hcl"]) site.copy("reference/programs.md", name);
    await site.sh(testedBlock("reference/programs.md", "nomad:token"));
    await startNomad("nomad-1", "127.0.0.1", { server: { enabled: true, bootstrap_expect: 1 } });
  });

  test("registers its agents, and fingerprints the client agent", async () => {
    for (const service of ["nomad", "nomad-client"])
      await until(`${service} passes`, async () => (await instances(service))?.length);
    const [{ ID }] = await until("the node is ready", async () => nomad("nodes"), {
      is: (nodes) => nodes?.[0]?.Status === "ready",
    });
    expect((await nomad(`node/${ID}`)).Attributes).toMatchObject({
      "consul.datacenter": "dc1",
      "consul.server": "false",
      "consul.dns.port": "8600",
      "unique.consul.name": "client",
    });
  });

  test("sets up its auth method without Konsul's leader, and changes nothing the second time", async () => {
    const setup = testedBlock("reference/programs.md", "nomad:setup");
    const objects = async () =>
      Promise.all(["auth-methods", "binding-rules", "roles"].map(async (kind) => get(`/v1/acl/${kind}`)));
    await site.withoutLeader(async () =>
      until("the setup succeeds", async () => site.attempt(setup), { is: ({ isOk }) => isOk }),
    );
    const first = await objects();
    expect(first.map(({ length }) => length)).toEqual([1, 2, 1]);
    await site.sh(setup);
    expect(await objects()).toEqual(first);
  });

  test("runs a job with a token for each service and task, and follows a key after the leader's death", async () => {
    await site.sh(testedBlock("reference/programs.md", "nomad:run"));
    await untilPages("release 1, blue, 2 instances");
    expect((await instances()).map(({ Checks }) => Checks.length)).toEqual([3, 3]);
    const grants = (await logins()).map(({ Roles, ServiceIdentities }) =>
      String(Roles?.[0]?.Name ?? ServiceIdentities[0].ServiceName),
    );
    expect(grants.toSorted()).toEqual(["nomad-default-tasks", "nomad-default-tasks", "web", "web"]);
    await site.withoutLeader(async () => {
      await until(
        "the key is set",
        async () => (await site.attempt("consul kv put nomad/default/web/colour red")).isOk,
      );
      await untilPages("release 1, red, 2 instances");
    });
  });

  test("completes a rolling deployment during which the leader dies, with only the job's own keys", async () => {
    await site.sh(testedBlock("reference/login.md", "nomad"));
    const old = new Set((await logins()).map(({ AccessorID }) => AccessorID));
    await site.sh("nomad job run -detach -var release=2 web.nomad.hcl");
    await until("an old instance has stopped", async () => (await instances())?.length === 1);
    await site.withoutLeader(async () => {
      const status = async () => nomad("job/web/deployment").then((one) => [one?.JobVersion, one?.Status]);
      await until("the deployment is successful", status, { equals: [1, "successful"] });
    });
    await untilPages("release 2, red, 2 instances");
    const isOld = async () => (await logins())?.map(({ AccessorID }) => old.has(AccessorID));
    await until("only the new allocations have tokens", isOld, { equals: [false, false, false, false] });

    const { ID } = (await nomad("job/web/allocations")).find(({ ClientStatus }) => ClientStatus === "running");
    const inTask = async (command: string) => (await site.attempt(`nomad alloc exec -i=false ${ID} ${command}`)).isOk;
    await site.sh("consul kv put nomad/default/other/colour green");
    const readsOthers = async () => inTask("consul kv get nomad/default/other/colour");
    expect(await readsOthers()).toBe(true);
    await site.sh(testedBlock("reference/login.md", "nomad-role"));
    await until("the task has lost the other job's keys", readsOthers, { equals: false });
    await site.sh("consul kv put nomad/default/web/colour black");
    await untilPages("release 2, black, 2 instances");
    expect(await inTask("consul kv put nomad/default/web/note hello")).toBe(true);
  });

  test("leaves neither services nor tokens when the job stops after the leader's death", async () => {
    await site.withoutLeader(async () => {
      await site.sh("nomad job stop -detach web");
      await until("the instances are gone", async () => get("/v1/catalog/service/web"), { equals: [] });
      await until("the tokens are gone", logins, { equals: [] });
    });
  });

  test("is still named in the history", async () => {
    const subject = { method: "nomad-workloads", name: TASK };
    expect((await get("/kv/nomad/default/web/note?versions")).versions).toMatchObject([{ by_subject: subject }]);
  });

  test("loses a client that dies together with its Konsul server", async () => {
    const address = SERVERS[2];
    const second = await startNomad("nomad-2", address, { consul: { address: `${address}:8500` } });
    const addresses = async (query: string) =>
      (await get(`/v1/health/service/nomad-client${query}`))?.map(({ Service }) => Service.Address).toSorted();
    // Nomad registers a service first, and then its check, which begins as critical.
    await until("both clients have a check", async () => (await get("/v1/health/checks/nomad-client"))?.length === 2);
    await until("both clients pass", async () => addresses("?passing"), { equals: ["127.0.0.1", address] });
    await Promise.all([second.kill(), site.agents.get(address).kill()]);
    await until("only one passes", async () => addresses("?passing"), { equals: ["127.0.0.1"] });
    await until("its server has failed", async () => /server-3 .* failed/.test(await site.sh("consul members")));
    await site.sh("consul force-leave -prune server-3");
    await until("only one is left", async () => addresses(""), { equals: ["127.0.0.1"] });
  });

  test("removes its setup", async () => {
    await site.sh(`${testedBlock("reference/programs.md", "nomad:setup")} -destroy`);
    expect([await get("/v1/acl/auth-methods"), await get("/v1/acl/binding-rules")]).toEqual([[], []]);
  });
});
