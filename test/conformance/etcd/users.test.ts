// One script of `etcdctl` commands, on etcd and on three servers.
import { expect, test } from "bun:test";
import { startCluster } from "../../api/agent.ts";
import { requires } from "../../requires.ts";
import { ETCD, ETCDCTL, startEtcd } from "./server.ts";

const PROVISION = `
  root:pw user add app:one
  root:pw user add cert --no-password
  root:pw role add app
  root:pw role grant-permission app readwrite /app/ --prefix
  root:pw role grant-permission app read /shared
  root:pw user grant-role app app
  root:pw user passwd app --interactive=false < one
  root:pw auth enable`;

/** The user, the command, and its input. `first` is the first administrator, and `-` is nobody. */
const SCRIPT = `
  first user add root:pw
  first auth enable
  ${PROVISION}
  ${PROVISION}
  root:pw user list
  root:pw role list
  root:pw user get app --detail
  root:pw role get root
  app:one put /app/a 1
  app:one get /app/ --prefix
  app:one get /shared
  app:one put /shared 1
  app:one get / --prefix
  app:one user get app
  app:one role get app
  app:one user get root
  app:one role get root
  app:one user list
  app:one role add mine
  app:wrong get /app/a
  nobody:wrong get /app/a
  - get /app/a
  - user list
  root:pw user get nobody
  root:pw user delete nobody
  root:pw user passwd nobody --interactive=false < x
  root:pw user grant-role nobody app
  root:pw user grant-role app none
  root:pw user revoke-role cert app
  root:pw role get none
  root:pw role delete none
  root:pw role grant-permission none read a
  root:pw role revoke-permission app /other
  root:pw role revoke-permission app a c
  root:pw user delete root
  root:pw role delete root
  root:pw user revoke-role root root
  root:pw role grant-permission app read /app/ --prefix
  app:one put /app/a 2
  app:one get /app/a
  root:pw role revoke-permission app /app/ --prefix
  app:one get /app/a
  root:pw role add All
  root:pw role grant-permission All write --prefix ''
  root:pw role get All
  root:pw user grant-role app All
  root:pw user passwd app --interactive=false < two
  app:one put a 1
  app:two put a 1
  app:two del a
  root:pw user revoke-role app All
  app:two put a 1
  root:pw role delete app
  root:pw user get app
  root:pw user delete app
  app:two get a`;

/** As in etcd-compatibility.md, with the exit codes on etcd and on Konsul. */
const DIFFERENCES = [
  ["root:pw role add root", 1, 0],
  ["root:pw role grant-permission All read a c", 0, 1],
  ["root:pw role grant-permission All read a --from-key", 0, 1],
  ["root:pw auth disable", 0, 1],
] as const;

async function run(line: string, endpoint: string, first: string) {
  const [command, input = ""] = line.split(" < ");
  const [user, ...words] = command.split(" ").map((word) => (word === "''" ? "" : word));
  const login = { first, "-": "" }[user] ?? user;
  const flags = [
    `--endpoints=${endpoint}`,
    "--command-timeout=30s",
    "--dial-timeout=30s",
    ...(login === "" ? [] : [`--user=${login}`]),
  ];
  const child = Bun.spawn([ETCDCTL, ...flags, ...words], { stdin: Buffer.from(`${input}\n`), stderr: "pipe" });
  const [out, log, code] = await Promise.all([child.stdout.text(), child.stderr.text(), child.exited]);
  return { line, code, out, error: log.split("\n").filter((one) => one.startsWith("Error")) };
}

const isRecent = () => /Version: 3\.(?:[6-9]|\d\d)/.test(Bun.spawnSync([ETCD, "--version"]).stdout.toString());

test.if(requires("--long", ["etcd 3.6 or later", ETCD !== null && isRecent()], ["etcdctl", ETCDCTL !== null]))(
  "etcdctl gives the same exit codes, output and errors for users and roles",
  async () => {
    const etcd = await startEtcd();
    await using _ = { [Symbol.asyncDispose]: etcd.stop };
    const { nodes, token, untilApplied } = await startCluster({ "acl.enabled": true, "etcd.port": 1 });
    const lines = SCRIPT.split("\n")
      .map((line) => line.trim())
      .filter((line) => line !== "");
    const both = async (line, at) =>
      Promise.all([run(line, etcd.url, ""), run(line, nodes[at % 3].etcd, `any:${token}`)]);
    const results = [];
    for (const [at, line] of lines.entries()) {
      results.push(await both(line, at));
      await untilApplied();
    }
    expect(results.map(([, own]) => own)).toEqual(results.map(([theirs]) => theirs));
    for (const [line, ...codes] of DIFFERENCES)
      expect([line, ...(await both(line, 0)).map(({ code }) => code)]).toEqual([line, ...codes]);
    const failedCount = results.filter(([{ code }]) => code !== 0).length;
    expect(failedCount).toBeLessThan(lines.length / 2);
    process.stderr.write(`    figure: ${lines.length} commands, of which ${failedCount} fail on both\n`);
  },
  300_000,
);
