// Which backups the cluster lists, and reports as its last one.
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterEach, expect, test } from "bun:test";
import { link } from "../../api/linked.ts";
import { requires } from "../../requires.ts";
import { until } from "../../until.ts";
import { cleanUp, konsul, smallDisk, startAgent, temporaryFolder } from "../agent-process.ts";
import { ask, must, Site } from "./site.ts";

afterEach(cleanUp);

async function start(...flags: string[]) {
  const { url } = await startAgent([`--data-dir=${temporaryFolder()}`, ...flags], { KONSUL_DNS_PORT: "0" });
  return {
    url,
    snapshot: async (...words: string[]) => konsul(["snapshot", ...words], { url }),
    listed: async () => (await must(url, "GET /cluster/backups")).backups,
    gauge: async () => /^konsul_last_backup_timestamp_seconds (.*)$/m.exec(await must(url, "GET /metrics"))?.[1],
  };
}

test("a restore keeps the list of backups, and the time of the last one", async () => {
  const { snapshot, listed, gauge } = await start();
  const folder = temporaryFolder();
  for (const name of ["1", "2", "3"]) expect((await snapshot("save", join(folder, name))).code).toBe(0);
  const before = [await until("all are listed", listed, { is: (all) => all.length === 3 }), await gauge()];
  expect((await snapshot("restore", join(folder, "2"), "--yes")).code).toBe(0);
  expect([await listed(), await gauge()]).toEqual(before);
});

test.if(requires("permission to mount"))("a save on a full disk does not count, and one to a pipe does", async () => {
  const { url, snapshot, listed } = await start();
  const disk = smallDisk("4k");
  writeFileSync(join(disk, "filler"), new Uint8Array(4096));
  // This proxy buffers the backup, so the server has sent its last byte when the write fails.
  await using proxy = Bun.serve({
    hostname: "127.0.0.1",
    port: 0,
    fetch: async ({ url: asked, method, headers, body }) => {
      const response = await fetch(url + new URL(asked).pathname, { method, headers, body });
      return new Response(await response.bytes(), { status: response.status, headers: response.headers });
    },
  });
  const failed = await konsul(["snapshot", "save", join(disk, "backup")], { url: proxy.url.origin });
  expect(failed).toMatchObject({ code: 1, problems: expect.stringMatching(/space/i) });
  expect(await listed()).toEqual([]);
  expect((await snapshot("save", "-")).code).toBe(0);
  expect(await until("it is listed", listed, { is: (all) => all.length > 0 })).toHaveLength(1);
});

test("a saved file counts once, at every agent, and needs only cluster:backup", async () => {
  const { urls, peers } = await Site.create();
  const flags = ["--client", "--node-name=app", "--join-token=secret", `--join=${peers[0]}`];
  const client = await startAgent([...flags, `--data-dir=${temporaryFolder()}`], { KONSUL_DNS_PORT: "0" });
  await must(urls[0], "PUT /acl/policies/nightly", { rules: [{ resource: "cluster", capabilities: ["backup"] }] });
  const { secret } = await must(urls[0], "POST /acl/tokens", { policies: ["nightly"] });
  const sizes = [];
  for (const url of [...urls, client.url]) {
    const unreported = await fetch(`${url}/snapshot`, {
      headers: { "x-konsul-token": secret, "x-konsul-record": "false" },
    });
    expect([unreported.status, (await unreported.bytes()).length > 0]).toEqual([200, true]);
    const file = join(temporaryFolder(), "backup");
    const saved = await konsul(["snapshot", "save", file, "--quiet"], { url, environment: { KONSUL_TOKEN: secret } });
    expect(saved).toMatchObject({ code: 0, problems: "" });
    sizes.unshift(Bun.file(file).size);
    expect((await ask(url, "POST /snapshot/saved", { index: 1, size_bytes: 1 }, "")).status).toBe(401);
  }
  const listed = async () => (await must(urls[0], "GET /cluster/backups")).backups.map((one) => one.size_bytes);
  expect(await until("all are listed", listed, { is: (all) => all.length >= sizes.length })).toEqual(sizes);
});

test("the request not to record a backup crosses a link", async () => {
  const [east, west] = [await start("--datacenter=east"), await start("--datacenter=west")];
  await link(east, west);
  await (await fetch(`${east.url}/snapshot?dc=west`, { headers: { "x-konsul-record": "false" } })).bytes();
  await must(east.url, "POST /snapshot/saved?dc=west", { index: 1, size_bytes: 2 });
  expect(await west.listed()).toMatchObject([{ index: 1, size_bytes: 2 }]);
});
