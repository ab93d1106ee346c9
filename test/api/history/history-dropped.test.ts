import { randomBytes } from "node:crypto";
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { createPrng } from "../../../src/base/index.ts";
import { Konsul } from "../../../src/client/package.ts";
import { konsul } from "../../cli/command.ts";
import { freePorts } from "../../e2e/free-ports.ts";
import { SEED } from "../../fuzz.ts";
import { until } from "../../until.ts";
import { call, startAgent, startCluster, stopAgents, untilCaughtUp } from "../agent.ts";
import { sendHttp } from "../leaks/send.ts";

afterAll(stopAgents);

const base64 = (text) => Buffer.from(text).toString("base64");
const large = () => randomBytes(150_000).toString("base64");

describe(`beside a key that is rewritten in a loop (seed ${SEED})`, () => {
  const [BLOB, DB] = ["orders/blob", "shop/db"];
  let agent;
  let root;
  /** All writes, in order. */
  const writes: { key: string; value: string; index: number }[] = [];
  /** A write of the loop whose value is dropped, as are those before and after it. */
  let lost;
  const send = async (request, body?, token = root) => agent.call(request, body, { "x-konsul-token": token });
  const get = async (path) => (await send(`GET ${path}`)).body;
  const cli = async (...words) => konsul(["kv", ...words, "--token", root], { url: agent.url });

  beforeAll(async () => {
    const limits = { "history.max_bytes": "2MiB", "limits.watch_window": 2 };
    agent = await startAgent({ ...limits, "acl.enabled": true, "etcd.port": freePorts(1)[0] });
    root = (await agent.call("POST /acl/bootstrap")).body.secret;
    const rules = [{ resource: "kv", prefix: "orders/", capabilities: ["write"] }];
    expect((await send("PUT /acl/policies/orders", { rules })).status).toBe(200);
    const orders = (await send("POST /acl/tokens", { policies: ["orders"] })).body.secret;
    const put = async (key, value) => {
      const { body } = await send(`PUT /kv/${key}`, value, key === BLOB ? orders : root);
      writes.push({ key, value, index: body.modify_index });
    };
    await put(DB, "first");
    await put(BLOB, "good");
    const random = createPrng(SEED);
    for (let at = 0; at < 40; at += 1) {
      await put(BLOB, large());
      if (at === 5) lost = writes.at(-1);
      if (at === 6 || random.chance(0.3)) await put(DB, `value ${at}`);
    }
    await until("the values are dropped", async () => (await send(`GET /kv/${BLOB}?at=${lost.index + 8}`)).status, {
      equals: 410,
    });
  }, 150_000);

  test("each version is right or reported as dropped, and only those of the loop are dropped", async () => {
    for (const { key, value, index } of writes) {
      const read = await get(`/kv/${key}?at=${index}`);
      const range = { key: base64(key), revision: index };
      const etcd = await call(agent.etcd, "POST /v3/kv/range", range, { authorization: root });
      const mayBeDropped = key === BLOB && value !== "good";
      expect(read.value === value || (mayBeDropped && read.message.includes("was dropped"))).toBe(true);
      expect(etcd.body.kvs?.[0].value === base64(value) || (mayBeDropped && etcd.text.includes("compacted"))).toBe(
        true,
      );
    }
  });

  test("lists, versions and diffs mark a dropped value", async () => {
    const mark = { erased: true, dropped: true };
    const range = `prefix=orders/&since=${lost.index - 1}&until=${lost.index}`;
    expect((await get(`/kv/?prefix=orders/&at=${lost.index}`)).entries).toEqual([{ key: BLOB, ...mark }]);
    for (const query of ["versions&limit=100", "versions&limit=100&brief"]) {
      const { versions } = await get(`/kv/${BLOB}?${query}`);
      const version = versions.find(({ modify_index: index }) => index === lost.index);
      expect([version, version.value]).toMatchObject([{ kind: "set", ...mark }, undefined]);
    }
    expect((await get(`/changes?${range}`)).changes).toMatchObject([mark]);
    expect((await get(`/changes?${range}&differences&brief`)).differences).toMatchObject([mark]);
    expect((await get(`/changes?${range}&differences`)).differences).toMatchObject([{ before: mark, after: mark }]);
    expect((await get(`/changes?service=orders&since=${lost.index - 1}&until=${lost.index}`)).changes).toMatchObject([
      mark,
    ]);
  });

  test("no revert writes or deletes because of it", async () => {
    const { modify_index: index } = await get(`/kv/${BLOB}`);
    for (const query of [`revert=${lost.index}`, `revert=${lost.index}&dry_run`]) {
      expect((await send(`PUT /kv/${BLOB}?${query}`)).body).toMatchObject({ error: "conflict", reason: "dropped" });
      expect((await send(`PUT /kv/?prefix=orders/&${query}`)).body).toMatchObject({
        reverted: 0,
        skipped: [{ key: BLOB, reason: "dropped" }],
      });
    }
    expect((await get(`/kv/${BLOB}`)).modify_index).toBe(index);
  });

  test.each([false, true])(
    "etcd's watch is compacted, and the neighbour's resumes, with prev_kv %p",
    async (wantsOld) => {
      const watch = (key, from) => {
        const request = { create_request: { key: base64(key), start_revision: from, prev_kv: wantsOld } };
        return sendHttp(agent.etcd, "POST", { path: "/v3/watch", body: JSON.stringify(request) }, root);
      };
      const [own, other] = [watch(BLOB, lost.index), watch(DB, writes[0].index)];
      await until("it is compacted", () => own.text.includes("compact_revision"));
      expect(own.text).not.toContain("events");
      const values = writes.filter(({ key }) => key === DB).map(({ value }) => base64(value));
      await until("it has every value", () => values.every((value) => other.text.includes(value)));
      for (const { abort } of [own, other]) abort();
    },
  );

  test("a native watch starts again", async () => {
    const watch = sendHttp(agent.url, "GET", { path: `/watch?prefix=orders/&last_event_id=${lost.index - 1}` }, root);
    await until("it is reset", () => watch.text.includes("event: reset"));
    watch.abort();
  });

  test("the TypeScript client and the commands say that it was dropped", async () => {
    const { kv } = new Konsul({ addresses: [agent.url], token: root });
    const at = lost.index;
    for (const read of [
      async () => kv.get(BLOB, { at }),
      async () => Array.fromAsync(kv.list({ prefix: "orders/", at })),
    ])
      expect(await read().catch(String)).toContain("was dropped");
    expect((await cli("history", BLOB, "--limit", "100")).out).toContain("(dropped)");
    expect((await cli("diff", "orders/", "--from", `${at - 1}`, "--to", `${at}`)).out).toContain("(dropped)");
    expect((await cli("revert", "--prefix", "orders/", "--to", `${at}`)).problems).toContain("was dropped");
  });

  test("the status names the writer", async () => {
    const item = await until("the status warns", async () =>
      (await get("/cluster/attention")).items.find(({ kind }) => kind === "history_short"),
    );
    expect(item.text).toContain('The application "orders" has written the most.');
  });
});

test("a delete that cannot be undone says so, also at a follower, and leaves the others' history", async () => {
  const { leader, followers } = await startCluster({ "history.max_bytes": "4MiB", "history.exclude": ["vault/"] });
  const put = async (key, value) => (await leader.call(`PUT /kv/${key}`, value)).body.modify_index;
  const remove = async (...words) => konsul(["kv", "delete", ...words, "--recurse"], { url: followers[0].url });
  const good = await put("shop/db", "good");
  for (const key of ["shop/db", "vault/a", "small/a"]) await put(key, "bad");
  let full = 0;
  for (let at = 0; at < 8; at += 1) full = await put(`orders/${at}`, large());
  expect((await remove("orders/")).problems).toMatch(/^Deleted 8 keys\nThis cannot be undone: .*dropped\n$/);
  expect(JSON.parse((await remove("vault/", "--json")).out)).toMatchObject({
    no_undo: expect.stringContaining("exclude"),
  });
  expect((await remove("small/")).problems).toContain("Undo: ");
  let routed = 0;
  for (let at = 0; at < 8; at += 1) routed = await put(`routes/${at}`, '{"to":"web"},'.repeat(16_000));
  expect((await remove("routes/")).problems).toContain("Undo: ");
  for (const server of [leader, ...followers]) {
    await untilCaughtUp(server);
    const statusAt = async (key, index) => (await server.call(`GET /kv/${key}?at=${index}`)).status;
    expect([await statusAt("routes/0", routed), await statusAt("orders/0", full)]).toEqual([200, 410]);
  }
  expect((await leader.call(`PUT /kv/?prefix=routes/&revert=${routed}&dry_run`)).body.skipped).toEqual([]);
  expect((await leader.call(`PUT /kv/?prefix=routes/&revert=${routed}`)).body.reverted).toBe(8);
  const { body } = await leader.call(`PUT /kv/?prefix=orders/&revert=${full}`);
  expect([body.reverted, body.skipped.length]).toEqual([0, 8]);
  expect((await leader.call(`PUT /kv/shop/db?revert=${good}`)).body.changed).toBe(1);
});
