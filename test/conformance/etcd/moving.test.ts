// Running clients of a secured etcd go on at three servers that have taken over its address.
import { connect, createServer, type Socket } from "node:net";
import { join } from "node:path";
import { afterEach, expect, test } from "bun:test";
import { gateway, prefix } from "../../api/etcd/users.ts";
import { konsul } from "../../cli/command.ts";
import { cleanUp, startAgent, temporaryFolder } from "../../e2e/agent-process.ts";
import { freePorts } from "../../e2e/free-ports.ts";
import { site } from "../../e2e/site.ts";
import { requires } from "../../requires.ts";
import { until } from "../../until.ts";
import { startGoCase } from "./go-client.ts";
import { ETCD, startEtcdWith } from "./server.ts";

afterEach(cleanUp);

/** One address, which leads to the port that `moveTo` has named last. */
function startAddress(first: number) {
  const [port] = freePorts(1);
  const sockets: Socket[] = [];
  let target = first;
  const server = createServer((socket) => {
    const other = connect(target, "127.0.0.1");
    sockets.push(...[socket, other].map((one) => one.on("error", () => undefined)));
    socket.pipe(other).pipe(socket);
  }).listen(port, "127.0.0.1");
  const moveTo = (next: number) => {
    target = next;
    for (const socket of sockets.splice(0)) socket.destroy();
  };
  return { url: `https://127.0.0.1:${port}`, moveTo, [Symbol.dispose]: () => void server.close() };
}

test.if(requires("go", ["etcd", ETCD !== null]))(
  "a user with a password, one with a certificate and a reader keep their elections",
  async () => {
    const cwd = temporaryFolder();
    const pem = (name: string) => join(cwd, `${name}.pem`);
    await konsul(["tls", "ca", "create"], { cwd });
    for (const flag of ["--node=n", "--client=certified", "--client=nobody"])
      await konsul(["tls", "cert", "create", flag], { cwd });
    const [secure, ...ports] = freePorts(4);
    const files = [`--cert-file=${pem("n")}`, `--key-file=${pem("n-key")}`, `--trusted-ca-file=${pem("konsul-ca")}`];
    const etcd = await startEtcdWith(`https://127.0.0.1:${secure}`, "--client-cert-auth", "--bcrypt-cost=4", ...files);
    await using _ = { [Symbol.asyncDispose]: etcd.stop };
    const open = gateway(etcd.url);
    for (const name of ["root", "app", "reader"]) await open.addUser(name, "pw");
    await open.done("auth/role/grant", { name: "reader", perm: { permType: "READ", ...prefix("reader/") } });
    await open.done("auth/role/grant", { name: "reader", perm: { permType: "READ", ...prefix("app/") } });
    await open.done("auth/user/add", { name: "certified", options: { no_password: true } });
    await open.done("auth/user/grant", { user: "certified", role: "app" });
    await open.done("auth/enable");

    const servers = site(3);
    const own = [
      `--tls-cert-file=${pem("n")}`,
      `--tls-key-file=${pem("n-key")}`,
      "--acl-initial-management-token=root",
    ];
    const clients = ["--etcd-client-auth=require", `--etcd-ca-file=${pem("konsul-ca")}`, "--dns-port=0"];
    for (const [at, port] of ports.entries())
      await startAgent(
        servers.joiningFlags(at, ...own, ...clients, `--etcd-port=${port}`),
        {},
        { isReadyAwaited: false },
      );
    const admin = [`--http-addr=127.0.0.1:${servers.http[1]}`, `--ca-cert=${pem("konsul-ca")}`, "--token=root"];
    expect((await konsul(["cluster", "wait", "--voters=3", "--timeout=2m", ...admin])).code).toBe(0);

    using address = startAddress(secure);
    const as = (name: string) => ({
      endpoints: address.url,
      ca: pem("konsul-ca"),
      cert: pem(name),
      key: pem(`${name}-key`),
    });
    const running = await Promise.all([
      startGoCase("lead", { ...as("nobody"), user: "app:pw", name: "app/one" }),
      startGoCase("lead", { ...as("certified"), name: "app/two" }),
      startGoCase("follow", { ...as("nobody"), user: "reader:pw", name: "app/one" }),
    ]);
    for (const client of running) await until("the client works with etcd", client.log);
    const environment = {
      ETCDCTL_CACERT: pem("konsul-ca"),
      ETCDCTL_CERT: pem("nobody"),
      ETCDCTL_KEY: pem("nobody-key"),
    };
    const migration = await konsul(["migrate", `--from-etcd=${address.url}`, "--from-user=root:pw", ...admin], {
      environment,
    });
    expect(migration).toMatchObject({ code: 0, problems: expect.stringContaining("4 users, 3 passwords") });
    address.moveTo(ports[2]);
    await etcd.stop();
    expect(await Promise.all(running.map(async (client) => client.finish()))).toEqual([30, 30, true]);
  },
);
