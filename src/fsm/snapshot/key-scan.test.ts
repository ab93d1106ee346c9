import { expect, test } from "bun:test";
import { keyText, utf8 } from "../../base/index.ts";
import { encodeCommand } from "../commands.ts";
import { createKonsulFsm } from "../konsul-fsm.ts";
import { KeyScan } from "./key-scan.ts";

test.each([1, 100, 100_000])("a scan meets all keys and no other rows, in parts of %d bytes", (bytesMax) => {
  const fsm = createKonsulFsm();
  const keys = ["a", "b", "c"];
  const commands = [
    ...keys.map((key) => ({ kind: "kv-set", key: utf8(key), value: utf8("v"), flags: 0n }) as const),
    { kind: "settings-set", name: "other", text: "" } as const,
  ];
  for (const [at, command] of commands.entries())
    fsm.apply({ index: at + 1, kind: "command", time: 0, data: encodeCommand(command) });
  const [frozen, scan, met] = [fsm.freeze(), new KeyScan(), []];
  for (let part = frozen.next(bytesMax); part !== undefined; part = frozen.next(bytesMax))
    expect(scan.hasKey(part, (key) => met.push(keyText(key)) === 0)).toBe(false);
  expect(met).toEqual(keys);
});
