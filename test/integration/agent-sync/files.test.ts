// The files of `machine.services` belong to different teams.
import fs, { mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, spyOn, test } from "bun:test";
import { createPrng } from "../../../src/base/index.ts";
import { MANAGEMENT_POLICY } from "../../../src/fsm/index.ts";
import { secretOf, tokenCreation, World } from "./world.ts";

/** In steps, since a poll awaits. */
async function pass(world, ms) {
  for (let left = ms; left > 0; left -= 500) await world.pass(500);
}

const DANGLING = Symbol("a link to nothing");

async function begin(initial) {
  const folder = mkdtempSync(join(tmpdir(), "konsul-files-"));
  const spies = ["readdir", "readFile", "stat"].map((name) =>
    spyOn(fs, name).mockImplementation((...args) => {
      try {
        args.at(-1)(null, fs[`${name}Sync`](...args.slice(0, -1)));
      } catch (cause) {
        args.at(-1)(cause);
      }
    }),
  );
  const world = new World(createPrng(1), { size: 1, serviceFiles: [folder] });
  world.cluster.commit(tokenCreation("old", [MANAGEMENT_POLICY]));
  const put = async (files) => {
    for (const [name, content] of Object.entries(files)) {
      const path = join(folder, name);
      rmSync(path, { force: true });
      if (content === DANGLING) symlinkSync(join(folder, "nothing"), path);
      else if (content !== undefined) writeFileSync(path, Buffer.isBuffer(content) ? content : JSON.stringify(content));
    }
    await pass(world, 6_000);
  };
  await put(initial);
  const dispose = () => {
    world[Symbol.dispose]();
    for (const spy of spies) spy.mockRestore();
    rmSync(folder, { recursive: true });
  };
  const reboot = async () => {
    await world.reboot();
    await pass(world, 10_000);
  };
  const ids = () => world.catalog.map((row) => row.replace(/=.*/, "")).filter((id) => id !== "serfHealth");
  return { world, put, reboot, ids, [Symbol.dispose]: dispose };
}

const token = secretOf("admin");
const service = (name, port, more = {}) => ({ name, port, token, ...more });
const check = (id, more = {}) => ({ id, name: id, ttl: "1h", token, ...more });
const PAY = { service: service("pay", 1), checks: [check("disk"), check("of-shop", { service_id: "shop" })] };
const MISTAKES = {
  "a typo": { "pay.json": { service: { name: "pay", prot: 2 } } },
  "another encoding": { "pay.json": Buffer.of(0xc3, 0x28) },
  "a dangling link": { "pay.json": DANGLING },
  "a check without its service": {
    "pay.json": { service: service("pay", 2), check: check("x", { service_id: "no" }) },
  },
  "a conflict": {
    "pay.json": { service: service("pay", 2) },
    "x.yaml": service("pay", 2),
    "y.yaml": service("pay", 3),
  },
};

test.each(Object.keys(MISTAKES))("beside %s the valid files apply, and nothing is removed", async (mistake) => {
  const shop = (port, secret) => ({
    service: service("shop", port, { token: secretOf(secret) }),
    check: check("of-pay", { service_id: "pay", token: secretOf("old") }),
  });
  using host = await begin({ "pay.json": PAY, "shop.json": shop(1, "old"), "gone.yaml": service("gone", 1) });
  const { world, put, reboot, ids } = host;
  const before = ids();
  expect(before).toEqual(expect.arrayContaining(["disk", "gone:1", "of-pay", "of-shop", "pay:1", "shop:1"]));
  await put({ ...MISTAKES[mistake], "shop.json": shop(2, "admin"), "gone.yaml": undefined });
  world.cluster.commit({ kind: "acl-token-delete", accessor: "old" });
  const expected = before.map((id) => id.replace("shop:1", "shop:2"));
  expect(ids()).toEqual(expected);
  await reboot();
  expect(ids()).toEqual(expected);
  expect([JSON.stringify(world.troubles), world.log.join()]).toEqual(
    Array(2).fill(expect.stringContaining("pay.json")),
  );
  await put({ "pay.json": { service: service("pay", 1) }, "x.yaml": undefined, "y.yaml": undefined });
  expect([ids(), world.troubles]).toEqual([["of-pay", "pay:1", "shop:2"], []]);
});

test.each(["", " \r\n"])("the empty file %j keeps its services, and the other files still apply", async (text) => {
  const empty = Buffer.from(text);
  const files = { "web.yaml": service("web", 1), "pay.json": { service: service("pay", 1) }, "never.hcl": empty };
  using host = await begin({ ...files, "a.yaml": service("a", 1), "b.yaml": service("b", 1) });
  const { world, put, reboot, ids } = host;
  await world.call("PUT /v1/agent/service/maintenance/web?enable=true");
  await put({ "web.yaml": { name: "web", prot: 2 } });
  const before = ids();
  expect(before).toEqual(expect.arrayContaining(["web:1", "pay:1", expect.stringContaining("maintenance")]));
  await put({ "web.yaml": empty, "pay.json": empty, "a.yaml": undefined });
  expect([ids(), world.troubles]).toEqual([before.filter((id) => id !== "a:1"), []]);
  expect(world.log.join()).toMatch(/A service file is empty.*web\.yaml/);
  await reboot();
  await put({ "b.yaml": undefined, "pay.json": undefined });
  expect(ids()).toEqual(before.filter((id) => id.includes("web")));
  // A file that was removed has no former services.
  await put({ "pay.json": empty, "web.yaml": Buffer.from("# none") });
  expect(ids()).toEqual([]);
});

test("a service does not take the place of an invalid file's, whose native ID it shares", async () => {
  using host = await begin({ "a.yaml": service("a", 1, { id: "main" }), "b.yaml": service("b", 2, { id: "main" }) });
  await host.put({ "a.yaml": { name: "a", prot: 1 }, "b.yaml": service("b", 3, { id: "main" }) });
  expect(host.ids().filter((id) => id.startsWith("main"))).toEqual(["main:1", "main@b:3"]);
});

test("a check for the service of a new invalid file does not make its own file invalid", async () => {
  using host = await begin({ "pay.json": PAY, "shop.yaml": { name: "shop", prot: 1 } });
  expect(host.ids()).toEqual(["disk", "pay:1"]);
});

test("a file's deleted token is reported until the file has another, whatever the API registers", async () => {
  const files = (secret) => ({
    "web.json": { service: service("web", 1, { token: secret }), check: check("disk", { token: secret }) },
  });
  using host = await begin(files(secretOf("old")));
  const { world, put, reboot } = host;
  const causes = () => world.cluster.leader.keeper.serviceProblems.map(({ cause }) => cause);
  world.cluster.commit({ kind: "acl-token-delete", accessor: "old" });
  await pass(world, 20_000);
  expect(causes()).toEqual(["token-invalid-in-file", "token-invalid-in-file"]);
  await world.register("web", 1);
  await world.call("PUT /v1/agent/check/register", { Name: "disk", TTL: "1h" });
  await pass(world, 20_000);
  expect(causes()).toEqual(["token-invalid-in-file", "token-invalid-in-file"]);
  await reboot();
  expect(causes()).toEqual(["denied-in-file", "denied-in-file"]);
  await put(files(token));
  await pass(world, 20_000);
  expect(causes()).toEqual([]);
});
