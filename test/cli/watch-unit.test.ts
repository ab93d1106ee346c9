// The command of the guide's systemd unit for a watch, with a real nginx.
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, expect, test } from "bun:test";
import { startAgent, stopAgents, temporaryFolder } from "../api/agent.ts";
import { testedBlock } from "../e2e/runbooks/pages.ts";
import { KONSUL } from "../executable.ts";
import { requires } from "../requires.ts";
import { until, untilLogged } from "../until.ts";
import { logOf } from "./command-log.ts";

afterAll(stopAgents);

test.if(requires("nginx"))("the guide's unit never installs a file that nginx has rejected", async () => {
  const { url, call } = await startAgent();
  const cwd = temporaryFolder();
  const line = /^ExecStart=konsul ((?:.*\\\n)*.*)/m
    .exec(testedBlock("applications.md", "shop-config.service"))[1]
    .replaceAll(/\/etc\/(?:nginx|shop)/g, cwd)
    .replace("systemctl reload nginx", "cp nginx.conf loaded");
  writeFileSync(join(cwd, "token"), "token");
  const settings = `pid ${cwd}/pid; error_log stderr; events { worker_connections {{ key "shop/prod/limit" }}; }`;
  writeFileSync(join(cwd, "nginx.tmpl"), settings);
  const read = (name: string) => (existsSync(join(cwd, name)) ? readFileSync(join(cwd, name), "utf8") : "");
  const env = { PATH: process.env["PATH"], KONSUL_HTTP_ADDR: url };
  await using watch = Bun.spawn(["sh", "-c", `exec ${KONSUL} ${line}`], { cwd, env, stderr: "pipe" });
  const log = logOf(watch);
  await call("PUT /kv/shop/prod/limit", "100");
  await until("the file is loaded", () => read("loaded").includes(" 100;"));
  await call("PUT /kv/shop/prod/limit", "many");
  await untilLogged({ log }, "exited with 1");
  expect(read("nginx.conf")).toContain(" 100;");
  await call("PUT /kv/shop/prod/limit", "200");
  await until("the mended file is loaded", () => read("loaded").includes(" 200;"));
});
