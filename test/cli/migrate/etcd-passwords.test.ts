// `konsul migrate` copies the passwords of etcd's users from a snapshot.
import { connect, createServer } from "node:net";
import { afterEach, describe, expect, test } from "bun:test";
import { startAgent, stopAgents } from "../../api/agent.ts";
import { gateway } from "../../api/etcd/users.ts";
import { ETCD, startEtcd } from "../../conformance/etcd/server.ts";
import { cleanUp, startAgent as startProcess } from "../../e2e/agent-process.ts";
import { freePorts } from "../../e2e/free-ports.ts";
import { buildReleased, RELEASE_HISTORY, RELEASES } from "../../e2e/released-build.ts";
import { requires } from "../../requires.ts";
import { until } from "../../until.ts";
import { konsul, startCommand } from "../command.ts";
import { withPort } from "./etcd.ts";

afterEach(stopAgents);
afterEach(cleanUp);

const LONG = "ü".repeat(36);

/** An etcd behind a proxy, which counts and may disturb the connections by gRPC: only snapshots take those. */
async function startSides() {
  const server = await startEtcd("--bcrypt-cost=4");
  const open = gateway(server.url);
  for (const [name, password] of Object.entries({ root: "pw", app: "pw", long: LONG }))
    await open.addUser(name, password);
  await open.done("auth/user/add", { name: "probe", options: { no_password: true } });
  await open.put("app/a");
  await open.done("auth/enable");
  const snapshots = { count: 0, disturb: (_socket, _target) => undefined };
  const proxy = createServer((socket) =>
    socket.once("data", (first) => {
      const target = connect(Number(new URL(server.url).port), "127.0.0.1");
      for (const one of [socket, target]) one.on("error", () => undefined);
      target.write(first);
      socket.pipe(target).pipe(socket);
      if (!String(first).startsWith("PRI ")) return;
      snapshots.count += 1;
      snapshots.disturb(socket, target);
    }),
  );
  const [port] = freePorts(1);
  proxy.listen(port, "127.0.0.1");
  const agent = await startAgent({ ...withPort(), "acl.initial_management_token": "root" });
  const own = gateway(agent.etcd, "root");
  const words = ["migrate", `--from-etcd=127.0.0.1:${port}`, "--from-user=root:pw", "--token=root", "--json"];
  const etcd = async (path, body = {}) => gateway(server.url, await open.logIn("root", "pw")).call(path, body);
  return {
    agent,
    own,
    etcd,
    words,
    snapshots,
    hasRevision:
      (
        await gateway(server.url, await open.logIn("root", "pw"))
          .call("auth/status")
          .catch(() => ({}))
      ).enabled === true,
    logsIn: async (name, password) => (await own.logIn(name, password)) !== undefined,
    migrate: async (more = [], url = agent.url) => {
      const { code, out, problems } = await konsul([...words, ...more], { url });
      return { code, problems, ...JSON.parse(out) };
    },
    [Symbol.asyncDispose]: async () => {
      proxy.close();
      await server.stop();
    },
  };
}

describe.if(requires(["etcd", ETCD !== null]))("passwords", () => {
  test("are copied once, follow etcd, and stay if they were set in Konsul", async () => {
    await using sides = await startSides();
    const { own, etcd, logsIn, migrate, snapshots } = sides;
    expect(await migrate()).toMatchObject({
      code: 0,
      passwords: 3,
      differences: [
        expect.stringMatching(/management token: "root"$/),
        expect.stringMatching(/certificate.*: "probe"$/),
      ],
    });
    const logins = [
      ["app", "pw"],
      ["app", "other"],
      ["long", `${LONG} is cut off`],
      ["probe", ""],
    ];
    expect(await Promise.all(logins.map(async (login) => logsIn(...login)))).toEqual([true, false, true, false]);
    const app = gateway(sides.agent.etcd, await own.logIn("app", "pw"));
    expect([(await migrate()).passwords, snapshots.count]).toEqual([0, 1]);

    await own.done("auth/user/changepw", { name: "root", password: "local" });
    await etcd("auth/user/add", { name: "new", password: "pw" });
    expect([(await migrate()).passwords, await logsIn("new", "pw"), await app.put("app/a")]).toEqual([1, true, 0]);
    await etcd("auth/user/changepw", { name: "app", password: "second" });
    await migrate();
    expect(await logsIn("app", "second")).toBe(sides.hasRevision);
    await migrate(["--overwrite"]);
    expect([await logsIn("app", "second"), await logsIn("root", "local")]).toEqual([true, true]);

    // Somebody else gets the name of a deleted user.
    await etcd("auth/user/delete", { name: "app" });
    await migrate();
    await etcd("auth/user/add", { name: "app", options: { no_password: true } });
    await migrate();
    expect(await logsIn("app", "second")).toBe(false);
  });

  test("of a snapshot that is cut off are named, the rest is copied, and the next run adds them", async () => {
    await using sides = await startSides();
    let received = 0;
    sides.snapshots.disturb = (socket, target) => {
      target.unpipe().resume();
      target.on("data", (bytes) => {
        socket.write(bytes.subarray(0, Math.max(0, 2000 - received)));
        received += bytes.length;
        if (received > 2000) socket.end();
      });
    };
    expect(await sides.migrate()).toMatchObject({
      code: 1,
      written: 1,
      tokens: 4,
      failures: [expect.stringMatching(/snapshot could not be read.*"app", "long", "probe", "root"$/)],
    });
    sides.snapshots.disturb = () => undefined;
    expect(await sides.migrate()).toMatchObject({ code: 0, passwords: 3 });
  });

  test("are downloaded while the copied leases are renewed, and one that is set meanwhile stays", async () => {
    await using sides = await startSides();
    const { own, etcd, snapshots } = sides;
    await etcd("lease/grant", { ID: "7", TTL: 4 });
    const holder = setInterval(() => void etcd("lease/keepalive", { ID: "7" }).catch(() => undefined), 500);
    let download;
    snapshots.disturb = (socket, target) => void (download = { socket, target: target.unpipe() });
    const run = sides.migrate().finally(() => clearInterval(holder));
    await until("the download has begun", () => download);
    await own.done("auth/user/changepw", { name: "app", password: "local" });
    await Bun.sleep(6000);
    expect((await own.done("lease/timetolive", { ID: "7" })).grantedTTL).toBe("4");
    download.target.pipe(download.socket);
    expect(await run).toMatchObject({ code: 0, passwords: 2 });
    expect(await sides.logsIn("app", "local")).toBe(true);
  });

  test("still follow etcd after a run that was killed among them", async () => {
    await using sides = await startSides();
    await using proxy = Bun.serve({
      port: 0,
      hostname: "127.0.0.1",
      async fetch(request) {
        const { pathname, search } = new URL(request.url);
        const { method, headers } = request;
        const body = method === "GET" ? undefined : await request.text();
        const response = await fetch(`${sides.agent.url}${pathname}${search}`, { method, headers, body });
        if (body?.includes('"app","hashedPassword"')) child.kill("SIGKILL");
        return new Response(await response.text(), response);
      },
    });
    const child = startCommand(sides.words, { url: `http://127.0.0.1:${proxy.port}` });
    await child.exited;
    expect([child.signalCode, await sides.logsIn("app", "pw")]).toEqual(["SIGKILL", true]);
    await sides.etcd("auth/user/changepw", { name: "app", password: "second" });
    expect([(await sides.migrate()).code, await sides.logsIn("app", "second")]).toEqual([0, true]);
  });

  test.if(requires(RELEASE_HISTORY))("are named as missing by a run against 2.0.0, without a download", async () => {
    await using sides = await startSides();
    const flags = ["--dev", `--etcd-port=${freePorts(1)[0]}`, "--dns-port=0", "--acl-initial-management-token=root"];
    const { url } = await startProcess(flags, {}, { isReadyAwaited: true, executable: buildReleased(RELEASES[2]) });
    expect(await sides.migrate([], url)).toMatchObject({
      code: 0,
      differences: [expect.stringMatching(/no password.*user passwd.*"app", "long", "probe", "root"$/)],
    });
    expect(sides.snapshots.count).toBe(0);
  });
});
