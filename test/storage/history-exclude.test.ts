import { join } from "node:path";
import { afterEach, expect, test } from "bun:test";
import { createSystemClock } from "../../src/agent/system-clock.ts";
import { EMPTY_BYTES, utf8 } from "../../src/base/index.ts";
import { createKonsulFsm, KEYS_TABLE } from "../../src/fsm/index.ts";
import { applyNext, restoreFrom } from "../../src/fsm/testing/log.ts";
import { History } from "../../src/history/index.ts";
import { temporaryFolder } from "../api/agent.ts";

const opened = [];
afterEach(async () => Promise.all(opened.splice(0).map(async (history) => history.close())));

async function server(exclude = [], path = ":memory:") {
  const [fsm, settings] = [createKonsulFsm(), { exclude }];
  const options = { path, lineage: "c", keptMs: 1e13, bytesMax: 1e9, clock: createSystemClock() };
  const history = new History({
    ...options,
    excluded: () => settings.exclude,
    isShortOfSpace: () => false,
    warn: (message) => expect.unreachable(message),
  });
  await history.open(fsm);
  opened.push(history);
  const put = (key, value) => applyNext(fsm, { kind: "kv-set", key: utf8(key), value: utf8(`<${value}>`), flags: 0n });
  const batches = async () => (await history.batches({ afterIndex: 0, until: fsm.stateIndex, bytesMax: 1e9 })).batches;
  /** The values in the file itself. */
  const stored = async () =>
    [
      ...new Set(
        Buffer.concat((await batches()).map(({ bytes }) => bytes))
          .toString("latin1")
          .match(/<[a-z]+>/g),
      ),
    ]
      .toSorted()
      .join("");
  const reload = async (prefixes) => {
    settings.exclude = prefixes;
    await history.finishErasures();
  };
  return { fsm, history, settings, put, batches, stored, reload };
}

test("the file gets no value of an excluded prefix, and loses those that it has whenever the prefix is added", async () => {
  const { put, stored, reload } = await server(["v/"]);
  put("v", "other");
  put("v/a", "never");
  expect(await stored()).toBe("<other>");
  await reload(["v/"]);
  await reload([]);
  put("v/b", "later");
  expect(await stored()).toBe("<later><other>");
  await reload(["v/"]);
  expect(await stored()).toBe("<other>");
});

test("a prefix that is added between two starts is erased from the file", async () => {
  const path = join(temporaryFolder(), "history.db");
  const first = await server([], path);
  first.put("v/a", "old");
  await opened.pop().close();
  const second = await server(["v/"], path);
  second.put("v/a", "old");
  expect(await second.stored()).toBe("<old>");
  await second.history.finishErasures();
  expect(await second.stored()).toBe("");
});

test("searches hide the values that the file still has", async () => {
  const { fsm, history, settings, put, stored } = await server();
  for (const value of ["old", "new"]) put("v/a", value);
  expect(await stored()).toBe("<new><old>");
  settings.exclude = ["v/"];
  const query = {
    table: KEYS_TABLE,
    prefix: EMPTY_BYTES,
    from: EMPTY_BYTES,
    afterIndex: 1,
    until: fsm.stateIndex,
    limit: 9,
  };
  expect((await history.changes(query)).changes).toMatchObject([{ before: "erased", after: "large" }]);
  expect((await history.rows(query)).rows).toMatchObject([{ row: "erased", last: { after: "large" } }]);
});

test("a backfill from a server without the setting brings no excluded value", async () => {
  const [peer, late] = [await server(), await server(["v/"])];
  peer.put("v/a", "secret");
  peer.put("w/a", "other");
  restoreFrom(late.fsm, peer.fsm);
  await late.history.sync();
  const [gap] = (await late.history.state()).gaps;
  await late.history.backfill({ gap, batches: await peer.batches(), afterIndex: gap.afterIndex });
  expect(await late.stored()).toBe("<other>");
});
