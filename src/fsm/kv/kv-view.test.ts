import { expect, test } from "bun:test";
import { utf8 } from "../../base/index.ts";
import { createKonsulFsm } from "../index.ts";
import { applyNext } from "../testing/log.ts";
import { pairOfView, viewOfPair, viewsIn } from "./kv-view.ts";

const fsm = createKonsulFsm();
for (let at = 1000; at < 2000; at += 1)
  applyNext(fsm, { kind: "kv-set", key: utf8(`k/${at}`), value: utf8(`value ${at}`), flags: BigInt(at) });

test.each([64, 333, 1000])("the pages of %d views have the same keys, and only a whole one is named", (limit) => {
  const views = viewsIn(fsm.kv.moment(), { from: utf8("k/") }, { length: limit, isNames: false });
  const pages = Array.from(views.pages(), ({ page, views: own }) => ({ page, pairs: Array.from(own, pairOfView) }));
  expect(pages.flatMap(({ pairs }) => pairs)).toEqual(Array.from(views, pairOfView));
  expect(pages.flatMap(({ pairs }) => pairs)).toHaveLength(limit);
  expect(pages.filter(({ page, pairs }) => page !== undefined && page.count !== pairs.length)).toEqual([]);
  expect(pages.slice(0, -1).filter(({ page }) => page === undefined)).toEqual([]);
});

test("a pair is the same after its way through a view", () => {
  const pairs = Array.from(fsm.kv.views({ prefix: utf8("k/"), limit: 3 }), pairOfView);
  expect(pairs).toHaveLength(3);
  expect(pairs.map((pair) => pairOfView(viewOfPair(pair)))).toEqual(pairs);
});
