// The manual's watch with `--report-as` and its deploy that waits, on three hosts with ACLs and a real nginx.
import { symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, expect, test } from "bun:test";
import { startCluster, startMachine, stopAgents, temporaryFolder } from "../api/agent.ts";
import { testedBlock } from "../e2e/runbooks/pages.ts";
import { KONSUL } from "../executable.ts";
import { requires } from "../requires.ts";
import { until } from "../until.ts";

afterAll(stopAgents);

const recipe = (name: string) => testedBlock("reference/deploys.md", `applied-${name}`);
const bin = temporaryFolder();
symlinkSync(KONSUL, join(bin, "konsul"));
const PATH = `${bin}:${process.env["PATH"]}`;

/** The guide's unit with the reference's command, under a host name of its own. */
function startHost(name: string, url: string, token: string) {
  const cwd = temporaryFolder();
  const local = (text: string) => text.replaceAll(/\/etc\/(?:nginx|shop)/g, cwd);
  const line = /^ExecStart=((?:.*\\\n)*.*)/m
    .exec(testedBlock("applications.md", "shop-config.service"))[1]
    .replace(/nginx -t.*'/, "sh install.sh'");
  // Each host adds the key with its name, so that a value can be wrong on one of them.
  const own = `pid ${cwd}/pid; error_log stderr;
    worker_processes {{ keyOrDefault "shop/prod/${name}/workers" "1" | parseInt }}; include ${cwd}/local.conf;`;
  writeFileSync(join(cwd, "nginx.tmpl"), `${recipe("template")}\n${own}`);
  writeFileSync(join(cwd, "local.conf"), "");
  writeFileSync(join(cwd, "token"), token);
  writeFileSync(join(cwd, "install.sh"), local(recipe("install")).replace("systemctl reload nginx", ""));
  const child = Bun.spawn(["unshare", "--uts", "sh", "-ec", `hostname ${name}; exec ${local(line)}`], {
    cwd,
    env: { PATH, KONSUL_HTTP_ADDR: url },
    stdout: "ignore",
    stderr: "ignore",
  });
  return { child, cwd, [Symbol.dispose]: () => child.kill() };
}

test.if(requires("permission to mount", "unshare", "hostname", "nginx", "jq"))(
  "the status and a deploy name each host that lacks its configuration",
  async () => {
    const { followers, peers, token: root } = await startCluster({ "acl.enabled": true });
    const [server] = followers;
    const shell = async (script: string) => {
      const env = { PATH, KONSUL_HTTP_ADDR: server.url, KONSUL_TOKEN: root };
      const child = Bun.spawn(["bash", "-ec", `exec 2>&1; ${script}`], { cwd: bin, env });
      return { out: (await child.stdout.text()).trim(), code: await child.exited };
    };
    const run = async (script: string) => {
      const { out, code } = await shell(script);
      expect(code, out).toBe(0);
      return out;
    };
    const waitFor = async (version: number, attempts: number) => shell(`ATTEMPTS=${attempts} bash wait.sh ${version}`);
    writeFileSync(join(bin, "wait.sh"), recipe("wait"));
    await run(`${testedBlock("applications.md", "shop-config-policy")} --rule kv:prefix:applied/shopprod/:write
      for name in shop shop-web; do konsul service register $name --port 80; done
      konsul kv put shop/prod/connections 100; konsul kv put shop/prod/version 1`);
    const token = await run("konsul acl token create --policy shop-config 2> /dev/null");
    expect((await waitFor(1, 1)).code).toBe(1);

    const names = ["shop-web-1", "shop-web-2", "shop-web-3"];
    const machines = [];
    for (const name of names.slice(0, 2)) machines.push(await startMachine(peers, { "raft.node_name": name }));
    // The report is then listed with a suffix.
    await run(`konsul service register cron --id shop-web-2 --port 1 --http-addr ${machines[1].url}`);
    using running = new DisposableStack();
    const hosts = [...machines, server].map(({ url }, at) => running.use(startHost(names[at], url, token)));
    await run("konsul cluster wait --service shop-prod --instances 3");
    expect(await waitFor(1, 120)).toEqual({ code: 0, out: "" });

    writeFileSync(join(hosts[1].cwd, "local.conf"), "rejected;");
    hosts[2].child.kill("SIGKILL");
    await run("konsul kv put shop/prod/shop-web-1/workers 1; konsul kv put shop/prod/shop-web-1/workers several");
    const shown = async () => (await shell("konsul service get shop-prod")).out;
    await until("the value is malformed", shown, { is: (out) => out.includes("malformed") });
    await run("konsul kv put shop/prod/version 2");
    const causes = [
      /shop-web-1 .*critical .*shop-web-1: nginx.new: a value is malformed \(nginx.tmpl, line 6\)/,
      /shop-web-2@shop-prod .*critical .*shop-web-2: nginx.new: the command exited with 1/,
      /shop-web-3 .*critical .*no heartbeat/,
      /Undo: konsul kv revert shop\/prod\/shop-web-1\/workers/,
    ];
    const out = await until("each host is named", shown, {
      is: (text) => causes.every((one) => one.test(text)),
      everyMs: 1000,
    });
    const status = await until("the status has the failure", async () => (await shell("konsul cluster status")).out, {
      is: (text) =>
        /shop-prod.* down.*hosts: shop-web-1, shop-web-2, shop-web-3\./.test(text) &&
        text.includes("shop/prod/shop-web-1/workers"),
    });
    expect(out + status).not.toContain("applied/");
    const metrics = await server.call("GET /metrics", undefined, { "x-konsul-token": root });
    expect(metrics.text).toMatch(/^konsul_service_unhealthy\{.*"shop-prod".*"down".*\} [1-9]/m);
    expect(await waitFor(2, 2)).toEqual({ code: 1, out: `Not at version 2: ${names.join(" ")}` });

    await run(/Undo: (konsul kv revert shop\/prod\/shop-web-1.*)/.exec(out)[1]);
    await run("konsul cluster wait --service shop-prod --id shop-web-1");
    await until("the status names the next host", async () => (await shell("konsul cluster status")).out, {
      is: (text) => /shop-prod is degraded.*hosts: shop-web-2, shop-web-3\./.test(text),
    });
    expect(await waitFor(2, 2)).toEqual({ code: 1, out: "Not at version 2: shop-web-2 shop-web-3" });

    writeFileSync(join(hosts[1].cwd, "local.conf"), "");
    // A change ends the pause before the next retry.
    await run("konsul kv put shop/prod/connections 200");
    await until("the status has only the dead watch", async () => (await shell("konsul cluster status")).out, {
      is: (text) => /shop-prod is degraded: 1 of 3.*no heartbeat.*hosts: shop-web-3\./.test(text),
    });
    const third = running.use(startHost(names[2], server.url, token));
    expect(await waitFor(2, 120)).toEqual({ code: 0, out: "" });
    await run("konsul cluster wait --service shop-prod --instances 3");

    for (const { child } of [hosts[0], third]) child.kill();
    await Promise.all([hosts[0].child.exited, third.child.exited]);
    await run(`konsul service deregister shop-prod --id shop-web-1 --http-addr ${machines[0].url}
      konsul service deregister shop-prod --id shop-web-3; konsul kv put shop/prod/version 3`);
    expect(await waitFor(3, 120)).toEqual({ code: 0, out: "" });
  },
  600_000,
);
