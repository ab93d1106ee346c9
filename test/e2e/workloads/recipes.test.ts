// The recipes of docs/reference/login.md, against a local issuer that signs each platform's claims.
import { afterEach, expect, test } from "bun:test";
import { bindingRuleWarning } from "../../../src/app/index.ts";
import { stopAgents } from "../../api/agent.ts";
import { serveLocally, startJwtProvider, stopJwtProviders } from "../../jwt-provider.ts";
import { requires } from "../../requires.ts";
import { cleanUp } from "../agent-process.ts";
import { testedBlock } from "../runbooks/pages.ts";
import { block, checkKubernetes, startReader, type Reader } from "./reader.ts";

afterEach(async () => {
  await Promise.all([stopAgents(), stopJwtProviders()]);
  await cleanUp();
});

async function startWithIssuer(recipe: string, url: string) {
  const [reader, issuer] = await Promise.all([startReader(), startJwtProvider()]);
  await reader.asAdmin(block(recipe).replace(url, issuer.url));
  await expectNoWarning(reader, recipe, url);
  return { reader, issuer };
}

/** Konsul warns of a loose selector only for the real issuer. */
async function expectNoWarning({ admin }: Reader, method: string, url: string) {
  const { Config } = (await admin(`GET /v1/acl/auth-method/${method}`)).body;
  const config = JSON.stringify({ ...Config, OIDCDiscoveryURL: url });
  const [rule] = (await admin("GET /acl/binding-rules")).body.binding_rules;
  const given = { selector: rule.selector, bindName: rule.bind_name, bindVariable: rule.bind_variable };
  expect(bindingRuleWarning({ config }, given)).toBeUndefined();
}

function claimsOfPod(account: string, audience: string) {
  const [namespace, name] = account.split("/");
  const [pod, serviceaccount] = [name, name].map((one) => ({ name: one, uid: crypto.randomUUID() }));
  return {
    sub: `system:serviceaccount:${namespace}:${name}`,
    aud: [audience],
    "kubernetes.io": { namespace, pod, serviceaccount },
  };
}

test.if(requires("jq"))("Kubernetes, with the cluster's public keys", async () => {
  const [reader, issuer] = await Promise.all([startReader(), startJwtProvider({ tls: true })]);
  reader.write("ca.crt", issuer.caPem);
  await reader.asAdmin(block("kubernetes-jwt"), { ISSUER: issuer.url });
  await checkKubernetes(reader, async (account, audience) => issuer.sign(claimsOfPod(account, audience)));
});

test.if(requires("jq"))("Kubernetes, with a token review", async () => {
  const [reader, issuer] = await Promise.all([startReader(), startJwtProvider()]);
  const reviewer = issuer.sign(claimsOfPod("default/konsul-reviewer", "api-server"));
  const issued = new Map();
  const respond = async (request: Request) => {
    if (request.headers.get("authorization") !== `Bearer ${reviewer}`) return new Response("", { status: 401 });
    if (request.method === "GET") return Response.json({ kind: "ServiceAccount", metadata: {} });
    const { token, audiences } = (await request.json()).spec;
    const { sub, aud } = issued.get(token);
    const status = { authenticated: audiences.includes(aud[0]), audiences: aud, user: { username: sub, uid: "1" } };
    return Response.json({ kind: "TokenReview", status }, { status: 201 });
  };
  const apiServer = await serveLocally(respond, { tls: true });
  reader.write("ca.crt", apiServer.caPem);
  reader.write("reviewer.jwt", `${reviewer}\n`);
  await reader.asAdmin(block("kubernetes-review"), { API_SERVER: apiServer.url });
  await checkKubernetes(reader, async (account, audience) => {
    const claims = claimsOfPod(account, audience);
    const jwt = issuer.sign(claims);
    issued.set(jwt, claims);
    return jwt;
  });
});

test("Nomad", async () => {
  const [reader, issuer] = await Promise.all([startReader(), startJwtProvider()]);
  // As `nomad setup consul` creates it.
  const names = ["nomad_namespace", "nomad_job_id", "nomad_task", "nomad_service"];
  const claim_mappings = Object.fromEntries(names.map((name) => [name, name]));
  const config = { jwks_url: issuer.jwksUrl, bound_audiences: ["consul.io"], claim_mappings };
  await reader.admin("PUT /acl/auth-methods/nomad-workloads", { type: "jwt", config });
  for (const name of ["nomad", "nomad-role"]) await reader.asAdmin(block(name));
  const keys = ["nomad/default/web/a", "nomad/default/web-admin/a", "nomad/other/web/a"];
  const task = { iss: undefined, aud: "consul.io", nomad_namespace: "default", nomad_job_id: "web", nomad_task: "a" };
  const writable = async (claims: object) =>
    reader.writable("nomad-workloads", issuer.sign({ ...task, ...claims }), keys);
  expect(await writable({})).toEqual([keys[0]]);
  for (const claims of [{ nomad_namespace: "other" }, { nomad_service: "web" }, { nomad_job_id: "web/a" }])
    expect([claims, await writable(claims)]).toEqual([claims, "no-binding"]);
});

test.if(requires("jq", "curl"))("GitHub Actions", async () => {
  const { reader, issuer } = await startWithIssuer("github", "https://token.actions.githubusercontent.com");
  const push = {
    sub: "repo:example/shop:ref:refs/heads/main",
    aud: "konsul.example.com",
    repository: "example/shop",
    repository_id: "74",
    repository_owner: "example",
    repository_owner_id: "65",
    ref: "refs/heads/main",
    ref_type: "branch",
    ref_protected: "true",
    event_name: "push",
  };
  issuer.intercept = ({ url, headers }) => {
    const aud = new URL(url).searchParams.get("audience");
    if (aud === null || headers.get("authorization") !== "Bearer of-the-job") return undefined;
    return Response.json({ value: issuer.sign({ ...push, aud }) });
  };
  const environment = {
    ACTIONS_ID_TOKEN_REQUEST_URL: `${issuer.url}/token?api-version=2.0`,
    ACTIONS_ID_TOKEN_REQUEST_TOKEN: "of-the-job",
    GITHUB_REPOSITORY_ID: "74",
    GITHUB_SHA: "abc",
  };
  for (const { run } of Bun.YAML.parse(block("workflow.yaml")).jobs.publish.steps) await reader.sh(run, environment);
  expect(await reader.authorOf("ci/github/74/release")).toBe(push.sub);
  expect((await reader.admin("GET /acl/tokens?auth_method=github")).body.tokens).toEqual([]);

  const keys = ["ci/github/74/a", "ci/github/740/a"];
  const writable = async (claims: object) => reader.writable("github", issuer.sign({ ...push, ...claims }), keys);
  expect(await writable({})).toEqual([keys[0]]);
  expect(await writable({ repository: "example/blog", repository_id: "740" })).toEqual([keys[1]]);
  expect(await writable({ aud: "https://github.com/example" })).toBe("invalid-token");
  const refused = [
    // Another owner's repository, under the same names.
    { repository_owner_id: "650", repository_id: "740" },
    { ref: "refs/heads/feature" },
    { ref_protected: "false" },
    { ref_protected: undefined },
    { event_name: "pull_request_target" },
  ];
  for (const claims of refused) expect([claims, await writable(claims)]).toEqual([claims, "no-binding"]);
});

test.if(requires("jq", "curl"))(
  "the job of docs/reference/deploys.md plans a pull request, and applies a merge",
  async () => {
    const { reader, issuer } = await startWithIssuer("github", "https://token.actions.githubusercontent.com");
    await reader.asAdmin(testedBlock("reference/deploys.md", "rules"));
    await reader.admin("PUT /kv/app/old", { value: "1" });
    await reader.sh("mkdir config && printf 80 > config/port");
    const job = { sub: "repo:example/shop", aud: "konsul.example.com", repository_id: "74", repository_owner_id: "65" };
    const { steps } = Bun.YAML.parse(testedBlock("reference/deploys.md", "workflow.yaml")).jobs.config;
    const runJob = async (event_name: string, ref: string) => {
      const value = issuer.sign({ ...job, event_name, ref, ref_protected: String(event_name === "push") });
      issuer.intercept = ({ url }) => (url.includes("audience=") ? Response.json({ value }) : undefined);
      const due = steps.filter((step) =>
        [undefined, "always()", `github.event_name == '${event_name}'`].includes(step.if),
      );
      const environment = {
        ACTIONS_ID_TOKEN_REQUEST_URL: `${issuer.url}/token?v=2`,
        ACTIONS_ID_TOKEN_REQUEST_TOKEN: "job",
      };
      const out = await reader.sh(due.map(({ run }) => run).join("\n"), environment);
      const { keys } = (await reader.admin("GET /kv/?keys")).body;
      return { out, keys, writable: await reader.writable("github", value, ["app/a", "app2/a"]) };
    };
    const plan = expect.stringContaining('- app/old "1"\n+ app/port "80"');
    expect(await runJob("pull_request", "refs/pull/1/merge")).toEqual({ out: plan, keys: ["app/old"], writable: [] });
    expect(await runJob("push", "refs/heads/main")).toMatchObject({ keys: ["app/port"], writable: ["app/a"] });
    expect(await reader.authorOf("app/port")).toBe(job.sub);
    await reader.sh("printf '<<<<<<< HEAD\\n' > config/db.yaml");
    for (const [event, ref] of [
      ["pull_request", "refs/pull/2/merge"],
      ["push", "refs/heads/main"],
    ])
      expect(await runJob(event, ref).catch(String)).toContain("app/db.yaml is not valid YAML");
    expect((await reader.admin("GET /kv/?keys")).body.keys).not.toContain("app/db.yaml");
  },
);

test("GitLab", async () => {
  const { reader, issuer } = await startWithIssuer("gitlab", "https://gitlab.com");
  const { id_tokens, script, after_script } = Bun.YAML.parse(block("gitlab-ci.yaml")).publish;
  const job = {
    sub: "project_path:example/shop:ref_type:branch:ref:main",
    aud: id_tokens.KONSUL_JWT.aud,
    namespace_id: "72",
    namespace_path: "example",
    project_id: "20",
    project_path: "example/shop",
    ref: "main",
    ref_type: "branch",
    ref_protected: "true",
    pipeline_source: "push",
  };
  const environment = { KONSUL_JWT: issuer.sign(job), CI_PROJECT_ID: "20", CI_COMMIT_SHA: "abc" };
  for (const lines of [script, after_script]) await reader.sh(lines.join("\n"), environment);
  expect(await reader.asAdmin("konsul kv history ci/gitlab/20/release")).toContain(`${job.sub} (gitlab)`);
  expect((await reader.admin("GET /acl/tokens?auth_method=gitlab")).body.tokens).toEqual([]);

  const keys = ["ci/gitlab/20/a", "ci/gitlab/200/a"];
  const writable = async (claims: object) => reader.writable("gitlab", issuer.sign({ ...job, ...claims }), keys);
  expect(await writable({})).toEqual([keys[0]]);
  expect(await writable({ project_id: "200" })).toEqual([keys[1]]);
  expect(await writable({ aud: "vault.example.com" })).toBe("invalid-token");
  for (const claims of [{ namespace_id: "720", project_id: "200" }, { ref_protected: "false" }])
    expect([claims, await writable(claims)]).toEqual([claims, "no-binding"]);
});
