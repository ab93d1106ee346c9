import { expect, test } from "bun:test";
import { until } from "../../../../test/until.ts";
import { ApiError } from "../../../app/index.ts";
import { utf8 } from "../../../base/index.ts";
import { createKonsulFsm, encodeCommand, OutputGate } from "../../../fsm/index.ts";
import type { ReadOptions } from "../../../replica/index.ts";
import { Query } from "../query.ts";
import { watch } from "./watch.ts";

const HREF = "http://localhost/watch?prefix=a/";
const respond = { bytes: (body: ReadableStream) => new Response(body) };

/** A watcher of `a/` on a state with one change, that reads chunk by chunk. */
async function watching({ lastId = "" } = {}): Promise<{
  readonly put: (key: string) => void;
  readonly deny: () => void;
  /** A token or policy changes, whoever it belongs to. */
  readonly changeAcl: () => void;
  /** The waits that ended without a change. */
  readonly woken: () => number;
  /** Once the watch waits, this node loses its contact with a leader. */
  readonly cutOff: () => Promise<void>;
  /** Starts to install a snapshot; the returned function completes that. */
  readonly restore: () => () => void;
  readonly read: () => Promise<string>;
}> {
  const fsm = createKonsulFsm({ watchWindow: 100 });
  const put = (key: string): void => {
    const data = encodeCommand({ kind: "kv-set", key: utf8(key), value: utf8("v"), flags: 0n });
    fsm.apply({ kind: "command", index: fsm.appliedIndex + 1, time: 0, data });
  };
  put("first");
  let denial: ApiError | undefined;
  let woken = 0;
  const lag = { state: "fresh" };
  let endWait: (() => void) | undefined;
  const prepareRead = async ({ blocking, signal }: ReadOptions): Promise<undefined> => {
    if (blocking === undefined || signal?.aborted === true) return undefined;
    return new Promise((resolve) => {
      signal?.addEventListener("abort", () => {
        woken += 1;
        resolve(undefined);
      });
      fsm.changes.onChange(() => resolve(undefined));
      endWait = () => resolve(undefined);
    });
  };
  const context = {
    clock: { defer: setImmediate },
    limits: { watchersMax: 1 },
    replica: {
      fsm,
      retractions: { onRevocation: (check) => fsm.acl.onChange(check) },
      querySlots: { admit: () => true, take: () => () => undefined },
      prepareRead,
      lag,
      freshness: () => ({ lineage: "c1.1" }),
    },
  };
  const request = new Request(HREF, { headers: lastId === "" ? {} : { "Last-Event-ID": lastId } });
  const caller = {
    gate: OutputGate.OPEN,
    denial: () => denial,
  };
  const response = await watch(context, { request, respond, caller }, new Query(new URL(HREF)));
  const reader = response.body?.getReader();
  return {
    put,
    deny: () => (denial = new ApiError("permission_denied", "This needs kv:read")),
    changeAcl: () => {
      const index = fsm.appliedIndex + 1;
      const data = encodeCommand({ kind: "acl-policy-set", name: `p${index}`, description: "", rules: [] });
      fsm.apply({ kind: "command", index, time: 0, data });
    },
    woken: () => woken,
    cutOff: async () => {
      const end = await until("the watch waits", () => endWait);
      lag.state = "cut-off";
      end();
    },
    restore: () => {
      const frozen = fsm.freeze();
      const parts: Uint8Array[] = [];
      for (let part = frozen.next(1000); part !== undefined; part = frozen.next(1000)) parts.push(part);
      const stateHash = fsm.stateHash();
      fsm.restoreStart();
      return () => {
        for (const part of parts) fsm.restorePart(part);
        fsm.restoreEnd({ ...frozen.moment, stateHash, hashVersion: frozen.hashVersion });
      };
    },
    read: async () => new TextDecoder().decode((await reader?.read())?.value),
  };
}

test("an event ID of another cluster causes a reset, and one without a cluster is trusted", async () => {
  for (const [lastId, first] of [
    ["1.0@c1.1", ": watching\nid: 1.0@c1.1\n\n"],
    ["1.0", ": watching\nid: 1.0@c1.1\n\n"],
    ["1.0@c2.1", 'event: reset\nid: 1@c1.1\ndata: {"index":1}\n\n'],
    ["1@c1.2", 'event: reset\nid: 1@c1.1\ndata: {"index":1}\n\n'],
  ] as const) {
    const { put, read } = await watching({ lastId });
    expect([lastId, await read()]).toEqual([lastId, first]);
    put("a/1");
    expect(await read()).toStartWith("event: put\nid: 2.0@c1.1\n");
  }
});

test("a watch that ends on revocation reports the position of the last event sent, not of those withheld", async () => {
  const { put, deny, read } = await watching();
  expect(await read()).toBe(": watching\nid: 1@c1.1\n\n");
  put("a/1");
  expect(await read()).toStartWith("event: put\nid: 2.0@c1.1\n");
  put("a/2");
  deny();
  expect(await read()).toStartWith("event: end\nid: 2@c1.1\n");
});

test("an ACL change wakes a waiting watch only if it lost its permission", async () => {
  const { deny, changeAcl, woken, read } = await watching();
  await read();
  const next = read();
  await Bun.sleep(0);
  for (let change = 0; change < 100; change += 1) changeAcl();
  await Bun.sleep(0);
  expect(woken()).toBe(0);
  deny();
  changeAcl();
  await Bun.sleep(0);
  expect(woken()).toBe(1);
  expect(await next).toStartWith("event: end\n");
});

test("a watch whose permission was revoked right before it began to wait ends at once, too", async () => {
  const { deny, changeAcl, read } = await watching();
  await read();
  const next = read();
  deny();
  changeAcl();
  expect(await next).toStartWith("event: end\n");
});

test("a watch on a node without leader contact ends, so that its client switches to another node", async () => {
  const { cutOff, read } = await watching();
  await read();
  const next = read();
  await cutOff();
  expect(await next).toMatch(/^event: end\nid: 1@c1.1\ndata: {"error":"stale"/);
});

test("a watch that is behind when a snapshot is installed gets one reset, and no event twice", async () => {
  const { put, restore, read } = await watching();
  await read();
  put("a/1");
  expect(await read()).toStartWith("event: put\nid: 2.0@c1.1\n");
  put("a/2");
  const restored = restore();
  const responses = [read(), read()];
  await Bun.sleep(10);
  restored();
  expect(await responses[0]).toStartWith("event: reset\nid: 3@c1.1\n");
  put("a/3");
  expect(await responses[1]).toStartWith("event: put\nid: 4.0@c1.1\n");
});
