// `konsul login` and `consul login` as users run them, against oidc-provider and three servers.
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { existsSync, mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import {
  call,
  startAgent,
  startCluster,
  startMachine,
  stopAgents,
  temporaryFolder,
  type TestAgent,
} from "../api/agent.ts";
import { addMethod, addRoles, manage, type Admin } from "../api/sso.ts";
import { cleanUp, startAgent as startProcess } from "../e2e/agent-process.ts";
import { freePorts } from "../e2e/free-ports.ts";
import { startJwtProvider, type JwtProvider } from "../jwt-provider.ts";
import { CLIENT_ID, CLIENT_SECRET, startProvider, type TestProvider } from "../oidc-provider.ts";
import { until, untilLines } from "../until.ts";
import { konsul, startCommand } from "./command.ts";

const CALLBACK = `localhost:${freePorts(1)[0]}`;
let cluster: Awaited<ReturnType<typeof startCluster>>;
let admin: Admin;
let provider: TestProvider;
let workloads: JwtProvider;

beforeAll(async () => {
  cluster = await startCluster({ "acl.enabled": true });
  admin = { agent: cluster.leader, token: cluster.token };
  provider = await startProvider({ redirectUris: [`http://${CALLBACK}/oidc/callback`] });
  provider.onResponse = ({ path, body }) => void (path === "/device/auth" && Object.assign(body, { interval: 1 }));
  workloads = await startJwtProvider();
  await addRoles(admin);
  await addJwtMethod(admin);
  // As in the manual.
  const input = `oidc_discovery_url: ${provider.issuer}
oidc_client_id: ${CLIENT_ID}
oidc_client_secret: ${CLIENT_SECRET} # a comment
oidc_scopes: [profile, email, groups]
allowed_redirect_uris:
  - http://localhost:8550/oidc/callback
list_claim_mappings:
  groups: groups
`;
  const set = "acl auth-method set company --type oidc --display-name Company --max-token-ttl 8h --config -".split(" ");
  const rule = "acl binding-rule create --method company --bind-type role --bind-name operators --selector".split(" ");
  for (const words of [set, [...rule, '"operators" in list.groups']]) {
    const done = await konsul(words, { url: admin.agent.url, input, environment: { KONSUL_TOKEN: admin.token } });
    expect([done.code, done.problems]).toEqual([0, done.problems]);
  }
});
afterAll(stopAgents);
afterAll(cleanUp);

async function addJwtMethod(at: Admin) {
  await manage(at, "PUT /v1/acl/auth-method", {
    Name: "ci",
    Type: "jwt",
    Config: { JWKSURL: workloads.jwksUrl, BoundAudiences: ["konsul"] },
  });
  await manage(at, "PUT /v1/acl/binding-rule", { AuthMethod: "ci", BindType: "role", BindName: "operators" });
}

const jwt = () => workloads.sign({ sub: "deploy", aud: "konsul" });
const modeOf = (path: string) => (statSync(path).mode & 0o777).toString(8);

/** A user with an empty home directory, and a browser that only notes its arguments. */
function newUser(url = cluster.leader.url) {
  const home = temporaryFolder();
  const opened = join(home, "opened");
  const browser = join(home, "a browser");
  writeFileSync(browser, `#!/bin/sh\nprintf '%s\\n' "$@" >> '${opened}'\n`, { mode: 0o755 });
  const optionsOf = (line: string, more = {}) => {
    const [argv0, ...words] = line.split(" ");
    const environment = { HOME: home, BROWSER: browser, CONSUL_HTTP_ADDR: url, ...more };
    return [words, { url, cwd: home, argv0, environment }] as const;
  };
  const run = async (line: string, environment = {}, input?: string) => {
    const [words, options] = optionsOf(line, environment);
    return konsul(words, { ...options, input });
  };
  return {
    home,
    opened,
    file: join(home, ".local/state/konsul/logins.json"),
    run,
    logIn: async (flags = "", environment = {}) =>
      run(`konsul login --method ci --bearer-token-file -${flags}`, environment, `${jwt()}\n`),
    /** Starts a login, and waits until it shows the provider's URL. */
    start: async (line: string, environment = {}) => {
      const child = startCommand(...optionsOf(line, environment));
      let problems = "";
      const ended = (async () => {
        for await (const chunk of child.stderr) problems += Buffer.from(chunk).toString();
        return { code: await child.exited, problems, out: await new Response(child.stdout).text() };
      })();
      await until("the command shows a URL", () => problems, {
        is: (text) => /^ {2}http.*\n/m.test(text) || child.exitCode !== null,
      });
      return { url: /^ {2}(http.*)\n/m.exec(problems)?.[1] ?? expect.unreachable(problems), ended };
    },
  };
}

/** One address for changing agents, as a load balancer or a forwarded port is. It notes the tokens that pass. */
function forwardTo(choose: (path: string) => TestAgent | Response) {
  const tokens: string[] = [];
  const server = Bun.serve({
    hostname: "127.0.0.1",
    port: 0,
    idleTimeout: 0,
    fetch: async (request) => {
      const { pathname, search } = new URL(request.url);
      const { method, headers } = request;
      if (headers.get("x-konsul-token")) tokens.push(headers.get("x-konsul-token"));
      const target = choose(`${pathname}${search}`);
      if (target instanceof Response) return target;
      return fetch(`${target.url}${pathname}${search}`, {
        method,
        headers,
        ...(method !== "GET" && { body: await request.bytes() }),
      });
    },
  });
  return { url: server.url.origin, tokens, [Symbol.dispose]: () => void server.stop(true) };
}

describe("konsul login", () => {
  test("by browser, with the callback at another server, serves later commands until the logout", async () => {
    using balancer = forwardTo((path) => cluster.followers[path.endsWith("/auth-url") ? 0 : 1]);
    const user = newUser(balancer.url);
    expect((await user.run("konsul kv put a 1")).problems).toContain("or run konsul login");
    const login = await user.start(`konsul login --callback-addr ${CALLBACK}`);
    expect(await untilLines(user.opened)).toEqual([login.url]);
    // Another page of the browser cannot end the login.
    expect((await fetch(`http://${CALLBACK}/oidc/callback?state=other&error=access_denied`)).status).toBe(400);
    expect(await (await fetch(await provider.signIn(login.url, "operator"))).text()).toContain("You are logged in");
    const { code, out, problems } = await login.ended;
    expect([code, out]).toEqual([0, ""]);
    expect(problems).toMatch(
      /Logged in as operator@example.com through company, with roles operators\nThe token expires in 8 h, at 2/,
    );

    const { secret } = JSON.parse(readFileSync(user.file, "utf8")).logins[0];
    expect(problems).not.toContain(secret);
    const directory = join(user.file, "..");
    expect([modeOf(user.file), modeOf(directory), readdirSync(directory)]).toEqual(["600", "700", ["logins.json"]]);
    expect((await user.run("konsul kv put a 1")).code).toBe(0);
    for (const KONSUL_TOKEN of ["another", ""])
      expect((await user.run("konsul kv put a 1", { KONSUL_TOKEN })).code).toBe(1);

    expect(await user.run("konsul logout")).toMatchObject({ code: 0, problems: "Logged out\n" });
    expect(readFileSync(user.file, "utf8")).not.toContain(secret);
    expect((await cluster.leader.call("GET /kv/a", undefined, { "x-konsul-token": secret })).status).toBe(401);
    expect(await user.run("konsul logout")).toMatchObject({
      code: 1,
      problems: expect.stringContaining("not logged in"),
    });
  });

  test("by device code, through a client agent, waits through an outage", async () => {
    const machine = await startMachine(cluster.peers);
    let polls = 0;
    using balancer = forwardTo((path) =>
      path.endsWith("/device/token") && (polls += 1) === 1 ? new Response("Bad gateway", { status: 502 }) : machine,
    );
    const user = newUser(balancer.url);
    const login = await user.start("konsul login --device --json");
    await until("the command polls again", () => polls >= 2);
    await provider.confirmDevice(login.url, "operator");
    const { code, out, problems } = await login.ended;
    expect([code, problems]).toEqual([0, expect.stringContaining(`confirm the code ${login.url.split("=")[1]}`)]);
    expect(JSON.parse(out)).toMatchObject({ subject: "operator@example.com" });
    expect([out.includes("secret"), existsSync(user.opened)]).toEqual([false, false]);
    expect((await user.run("konsul kv put a 1")).code).toBe(0);
  });

  test.each([
    "konsul login --no-browser --callback-addr",
    "consul login -type=oidc -method=company -token-sink-file=sink -oidc-callback-listen-addr",
  ])("a denied sign-in is shown in the browser and the terminal: %s", async (line) => {
    const user = newUser();
    const login = await user.start(`${line} ${CALLBACK}`, { BROWSER: "not-installed" });
    const loggedCount = () =>
      [cluster.leader, ...cluster.followers].flatMap((one) => one.log().match(/provider_reason.*aborted/g) ?? [])
        .length;
    const before = loggedCount();
    const page = await fetch(await provider.deny(login.url));
    expect(loggedCount()).toBe(before + 1);
    expect([page.headers.get("content-type"), await page.text()]).toEqual([
      "text/plain; charset=utf-8",
      expect.stringContaining("aborted"),
    ]);
    expect(await login.ended).toMatchObject({ code: 1, problems: expect.stringContaining("End-User aborted") });
    expect([existsSync(user.file), existsSync(join(user.home, "sink"))]).toEqual([false, false]);
  });

  test("works with the executable as the server, whose audit log names the person", async () => {
    const audit = join(temporaryFolder(), "audit.jsonl");
    const { url } = await startProcess(["--dev"], { KONSUL_ACL_ENABLED: "true", KONSUL_AUDIT_FILE: audit });
    const agent = { call: async (request, body, headers) => call(url, request, body, headers) };
    const at = { agent, token: (await call(url, "POST /acl/bootstrap")).body.secret } as Admin;
    await addRoles(at);
    await addMethod(at, "company", provider);
    const user = newUser(url);
    const byBrowser = await user.start(`konsul login --callback-addr ${CALLBACK}`);
    await fetch(await provider.signIn(byBrowser.url, "developer"));
    expect([(await byBrowser.ended).code, (await user.run("konsul kv put a 1")).code]).toEqual([0, 1]);
    const byDevice = await user.start("konsul login --device");
    await provider.confirmDevice(byDevice.url, "operator");
    expect([(await byDevice.ended).code, (await user.run("konsul kv put a 1")).code]).toEqual([0, 0]);
    expect(JSON.parse(readFileSync(user.file, "utf8")).logins).toHaveLength(1);
    const lines = await untilLines(audit, (all) => all.some((line) => /"\/kv.*"status":200/.test(line)));
    expect(lines.map((line) => JSON.parse(line)).flatMap(({ login }) => login ?? [])).toEqual(
      ["developer", "operator"].map((name) => ({ method: "company", name: `${name}@example.com`, result: "success" })),
    );
  });

  test("opens nothing but a web page", async () => {
    const headers = { "x-konsul-index": "1" };
    using agent = forwardTo(() => Response.json({ auth_url: "file:///etc/passwd" }, { headers }));
    const user = newUser(agent.url);
    const { code, problems } = await user.run("konsul login --method m --callback-addr localhost:0");
    expect([code, problems, existsSync(user.opened)]).toEqual([
      1,
      expect.stringContaining("not an http or https URL"),
      false,
    ]);
  });

  test("with a sink file saves no login, and creates no token that it cannot write", async () => {
    const user = newUser();
    const sink = join(user.home, "run/konsul.token");
    writeFileSync(join(user.home, "job.jwt"), `\uFEFF${jwt()}\r\n`);
    const line = "konsul login --method ci --bearer-token-file job.jwt --meta job=sink --token-sink-file";
    expect(await user.run(`${line} job.jwt/x`)).toMatchObject({
      code: 1,
      problems: expect.stringContaining("Cannot write job.jwt/x"),
    });
    expect(await user.run(`${line} ${sink}`)).toMatchObject({
      code: 0,
      out: "",
      problems: expect.stringContaining("Logged in as deploy through ci"),
    });
    expect([modeOf(sink), existsSync(user.file)]).toEqual(["600", false]);
    const count = async () =>
      (await manage(admin, "GET /acl/tokens")).tokens.filter(({ description }) => description.includes("sink")).length;
    expect(await count()).toBe(1);
    expect((await user.run(`konsul logout --token-file ${sink}`)).code).toBe(0);
    expect(await count()).toBe(0);
  });

  test("prints the secret for the sink -, which logout reads from standard input", async () => {
    const user = newUser();
    const { code, out } = await user.logIn(" --token-sink-file -");
    expect([code, readdirSync(user.home)]).toEqual([0, ["a browser"]]);
    const { problems } = await user.run("konsul logout --token-file -", {}, out);
    expect(problems).toBe("Logged out\n");
    expect((await user.logIn(" --token-sink-file - --json")).code).toBe(2);
  });

  test("logs a given token out at the given address, even if that redirects other requests", async () => {
    using signIn = forwardTo(() => new Response("{}", { headers: { "content-type": "application/json" } }));
    using port = forwardTo((path) =>
      path.startsWith("/acl/oidc") ? Response.redirect(`${signIn.url}${path}`, 307) : cluster.leader,
    );
    const user = newUser(port.url);
    const { out: secret } = await user.logIn(" --token-sink-file -");
    expect((await user.run(`konsul logout --token=${secret}`)).code).toBe(0);
    expect([new Set(port.tokens), signIn.tokens]).toEqual([new Set([secret]), []]);
  });

  test("does not repeat a JWT that is given in place of its file", async () => {
    const given = jwt();
    for (const line of [
      "konsul login --method ci --bearer-token-file",
      "consul login -method=ci -token-sink-file=t -bearer-token-file",
    ]) {
      const { code, problems } = await newUser().run(`${line} ${given}`);
      expect([code, problems, problems.includes(given)]).toEqual([
        1,
        expect.stringContaining("must name a file"),
        false,
      ]);
    }
  });

  test("names what is wrong with its input", async () => {
    const single = await startAgent({ "acl.enabled": true });
    const at = { agent: single, token: (await single.call("POST /acl/bootstrap")).body.secret };
    const user = newUser(single.url);
    using taken = forwardTo(() => single);
    const expectFailure = async (line: string, code: number, message: string, environment = {}) =>
      expect(await user.run(line, environment, "no.jwt")).toMatchObject({
        code,
        problems: expect.stringContaining(message),
      });
    await expectFailure("konsul login", 1, "no auth method of type oidc");
    for (const name of ["one", "two"])
      await addMethod(at, name, provider, { AllowedRedirectURIs: ["https://konsul.example.com/"] });
    await addJwtMethod(at);
    await expectFailure("konsul login", 2, "Choose an auth method with --method: one, two");
    // The default port is not allowed here, or is in use.
    await expectFailure("konsul login --method one", 1, "localhost:8550");
    await expectFailure(
      `konsul login --method one --callback-addr ${new URL(taken.url).host}`,
      1,
      "Choose another port with --callback-addr",
    );
    await expectFailure("konsul login --method one --callback-addr 0.0.0.0:8550", 2, "must be localhost:PORT");
    await expectFailure("konsul login --device --bearer-token-file -", 2, "Use either");
    await expectFailure("konsul login --token-file job.jwt", 2, "use --bearer-token-file");
    await expectFailure("konsul login --bearer-token-file -", 2, "needs --method");
    await expectFailure("konsul login --method ci --bearer-token-file -", 1, "is not a JWT");
    await expectFailure("konsul login --method ci --bearer-token-file -", 1, "use --token-sink-file", { HOME: "" });
    await expectFailure(`konsul logout --token ${at.token}`, 1, "Only a token that a login created");
    await expectFailure("konsul logout", 1, "To end a saved login, unset it", { KONSUL_TOKEN: at.token });
  });
});

describe("a saved login", () => {
  test("goes neither to another address, nor to another cluster at the same address", async () => {
    const other = await startAgent({ "acl.enabled": true });
    const otherAdmin = { agent: other, token: (await other.call("POST /acl/bootstrap")).body.secret };
    await addRoles(otherAdmin);
    await addJwtMethod(otherAdmin);
    let target = cluster.leader;
    using port = forwardTo(() => target);
    using elsewhere = forwardTo(() => cluster.leader);
    const user = newUser(port.url);
    const write = async (flags = "") => (await user.run(`konsul kv put a 1${flags}`)).code;
    await user.logIn();
    expect(await write(` --http-addr ${elsewhere.url}`)).toBe(1);
    // Whichever of the two responds first gets the request.
    await write(` --http-addr ${elsewhere.url},${port.url}`);
    target = other;
    port.tokens.length = 0;
    expect([await write(), (await user.run("konsul logout")).code]).toEqual([1, 1]);
    expect([port.tokens, elsewhere.tokens]).toEqual([[], []]);

    await user.logIn();
    expect(await write()).toBe(0);
    target = cluster.leader;
    expect(await write()).toBe(0);
    expect(new Set(port.tokens).size).toBe(2);
  });

  test("sends its token after no redirect", async () => {
    const lineage = (await cluster.leader.call("GET /health/live")).headers.get("x-konsul-cluster");
    const headers = { "x-konsul-cluster": lineage };
    using leader = forwardTo(() => cluster.leader);
    using port = forwardTo((path) =>
      path.startsWith("/kv")
        ? new Response(null, { status: 307, headers: { location: `${leader.url}${path}`, ...headers } })
        : cluster.leader,
    );
    const user = newUser(port.url);
    await user.logIn();
    expect([(await user.run("konsul kv put a 1")).code, leader.tokens]).toEqual([1, []]);
  });

  test("serves konsul migrate, which uses Consul's API", async () => {
    const [source, next] = [await startAgent({ "raft.node_name": "old" }), await startAgent({ "acl.enabled": true })];
    const at = { agent: next, token: (await next.call("POST /acl/bootstrap")).body.secret };
    await manage(at, "PUT /acl/roles/operators", { policies: ["global-management"] });
    await addJwtMethod(at);
    await source.call("PUT /kv/migrated", "1");
    const user = newUser(next.url);
    await user.logIn();
    await user.run(`konsul migrate --from ${source.url}`);
    expect((await user.run("konsul kv get migrated")).out.trim()).toBe("1");
  });

  test("ends the logins that it has replaced at its logout, and not before", async () => {
    const user = newUser();
    const accessors: string[] = [];
    const both = ` --http-addr ${cluster.leader.url},${cluster.followers[0].url}`;
    for (const flags of [both, "", "", ""])
      accessors.push(JSON.parse((await user.logIn(` --json${flags}`)).out).accessor_id);
    await manage(admin, `DELETE /acl/tokens/${accessors[1]}`);
    const existing = async () => {
      const { tokens } = await manage(admin, "GET /acl/tokens");
      return accessors.map((accessor) => tokens.some((token) => token.accessor_id === accessor));
    };
    expect(await existing()).toEqual([true, false, true, true]);
    expect((await user.run("konsul logout")).code).toBe(0);
    expect(await existing()).toEqual([false, false, false, false]);
    expect(JSON.parse(readFileSync(user.file, "utf8"))).toEqual({ logins: [] });
  });

  test("that has ended, or is damaged, says to log in again", async () => {
    const user = newUser();
    const state = { XDG_STATE_HOME: join(user.home, "state") };
    const file = join(user.home, "state/konsul/logins.json");
    const { accessor_id: accessor } = JSON.parse((await user.logIn(" --json", state)).out);
    await manage(admin, `DELETE /acl/tokens/${accessor}`);
    const problems = async () => (await user.run("konsul kv put a 1", state)).problems;
    expect(await problems()).toContain("Your login is no longer valid. Log in again with konsul login");
    writeFileSync(file, readFileSync(file, "utf8").replace("null", '"2020-01-01T00:00:00Z"'));
    expect(await problems()).toContain("Your login expired at 2020-01-01T00:00:00Z. Log in again with konsul login");
    expect(await user.run("konsul logout", state)).toMatchObject({
      code: 0,
      problems: expect.stringContaining("already ended"),
    });
    writeFileSync(file, "{");
    expect(await problems()).toContain(`The saved logins in ${file} are ignored`);
    await user.logIn("", state);
    expect((await user.run("konsul kv put a 1", state)).code).toBe(0);
  });
});

describe("consul login", () => {
  async function expectUsableUntilLogout(user: ReturnType<typeof newUser>, sink: string) {
    const environment = { CONSUL_HTTP_TOKEN_FILE: sink };
    expect([modeOf(sink), readFileSync(sink, "utf8")]).toEqual(["600", expect.stringMatching(/^[\da-f-]{36}$/)]);
    expect((await user.run("consul kv put a 1", environment)).code).toBe(0);
    expect(await user.run("consul logout", environment)).toMatchObject({ code: 0, out: "", problems: "" });
    expect(await user.run("consul logout", environment)).toMatchObject({
      code: 1,
      problems: expect.stringContaining("403 (ACL not found"),
    });
  }

  test("writes a JWT's token to the sink file that the environment already names", async () => {
    const user = newUser();
    const sink = join(user.home, "sink");
    writeFileSync(join(user.home, "job.jwt"), `${jwt()}\n`);
    const line = "consul login -method=ci -bearer-token-file=job.jwt -meta=a=b";
    expect(await user.run(`${line} -token-sink-file=sink`, { CONSUL_HTTP_TOKEN_FILE: sink })).toMatchObject({
      code: 0,
      out: "",
      problems: "",
    });
    await expectUsableUntilLogout(user, sink);
    mkdirSync(join(user.home, "directory"));
    for (const [flags, message] of [
      ["", "Missing required '-token-sink-file' flag"],
      [" -token-sink-file=directory", "it is a directory"],
      [" -token-sink-file=sink -type=aws-iam", "no auth methods of type aws-iam"],
      [" -token-sink-file=sink -method=company", "has the type oidc"],
    ])
      expect(await user.run(`${line}${flags}`)).toMatchObject({ code: 1, problems: expect.stringContaining(message) });
  });

  test("signs a person in with -type=oidc", async () => {
    const user = newUser();
    const sink = join(user.home, "sink");
    writeFileSync(sink, "an earlier token", { mode: 0o644 });
    const login = await user.start(
      `consul login -type=oidc -method=company -token-sink-file=sink -oidc-callback-listen-addr=${CALLBACK}`,
    );
    await fetch(await provider.signIn(login.url, "operator"));
    expect((await login.ended).code).toBe(0);
    await expectUsableUntilLogout(user, sink);
  });
});
