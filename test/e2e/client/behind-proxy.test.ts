// The client behind a real nginx, which balances over three servers and has a maintenance page.
import { afterEach, expect, test } from "bun:test";
import { rmSync, writeFileSync } from "node:fs";
import { Konsul } from "../../../src/client/package.ts";
import { startCluster, stopAgents, temporaryFolder } from "../../api/agent.ts";
import { requires } from "../../requires.ts";
import { until } from "../../until.ts";
import { cleanUp, tracked } from "../agent-process.ts";
import { freePorts } from "../free-ports.ts";

afterEach(async () => {
  await cleanUp();
  await stopAgents();
});

test.if(requires("linux", "nginx"))("writes, locks and watches outlast the maintenance page of nginx", async () => {
  const { nodes } = await startCluster();
  const [[port], folder] = [freePorts(1), temporaryFolder()];
  const paths = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map((name) => `${name}_temp_path ${folder};`);
  const settings = `daemon off; master_process off; pid ${folder}/pid; events {}
    http { access_log off; ${paths.join(" ")}
      upstream konsul { ${nodes.map(({ url }) => `server ${new URL(url).host};`).join(" ")} }
      server { listen 127.0.0.1:${port};
        location / {
          if (-f ${folder}/maintenance) { return 200 "Back soon"; }
          proxy_pass http://konsul; proxy_http_version 1.1; proxy_set_header Host $host; } } }`;
  writeFileSync(`${folder}/nginx.conf`, settings);
  tracked(Bun.spawn(["nginx", "-e", "stderr", "-c", `${folder}/nginx.conf`], { stderr: "ignore" }));
  const [hosts, errors] = [new Set<string>(), []];
  const send = async (url: string, init: RequestInit) => (hosts.add(new URL(url).host), fetch(url, init));
  const address = `127.0.0.1:${port}`;
  await using konsul = new Konsul({
    addresses: [address],
    timeout: "60s",
    fetch: send,
    onError: (one) => errors.push(one),
  });
  for (const value of ["1", "2", "3"]) await konsul.withLock("k", {}, async () => konsul.kv.put("k", value));

  writeFileSync(`${folder}/maintenance`, "");
  const calls = Promise.all([konsul.kv.watch({ key: "k" }).next(), konsul.kv.put("other", "")]);
  await until("the page is reported", () => errors.length > 0);
  rmSync(`${folder}/maintenance`);
  expect(await calls).toMatchObject([{ value: { value: "3" } }, { modifyIndex: expect.any(Number) }]);
  expect([...hosts]).toEqual([address]);
});
