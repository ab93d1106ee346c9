import { expect, test } from "bun:test";
import { utf8 } from "../../base/index.ts";
import { createKonsulFsm, encodeCommand } from "../../fsm/index.ts";
import { putWithTtl } from "./put-with-ttl.ts";

test("an Idempotency-Key that is used again after an hour gets a new lease, and its retry the first result", async () => {
  const fsm = createKonsulFsm();
  let time = 0;
  const write = async (command, { onceKey }) => {
    const data = encodeCommand({ kind: "once", key: onceKey, command: encodeCommand(command) });
    return { kind: "done", result: fsm.apply({ index: fsm.appliedIndex + 1, kind: "command", time, data }) };
  };
  const call = { request: new Request("http://a", { headers: { "Idempotency-Key": "hourly" } }), caller: {} };
  const key = utf8("a");
  const put = async () => putWithTtl({ replica: { fsm, write } }, call, { key, value: key, flags: 0n, ttlMs: 4e6 });
  for (; time < 20e6; time += 3.7e6) {
    const before = fsm.kv.get(key)?.lease;
    const first = await put();
    expect([first.modifyIndex, fsm.leases.count]).toEqual([fsm.stateIndex, 1]);
    expect(fsm.kv.get(key).lease).not.toBe(before);
    expect(await put()).toEqual(first);
  }
});
