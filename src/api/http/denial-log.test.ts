import { expect, test } from "bun:test";
import { DenialLog } from "./denial-log.ts";

test("each actor has one line a minute for a route, and the next one counts what was denied meanwhile", () => {
  const lines: unknown[] = [];
  let due: (() => void)[] = [];
  const minute = (): void => {
    const tasks = due;
    due = [];
    for (const task of tasks) task();
  };
  const denials = new DenialLog({
    clock: {
      now: () => 0,
      at: (_, task) => {
        due.push(task);
        return { cancel: () => undefined };
      },
    },
    logger: { warn: (_, fields) => void lines.push(fields) },
  });
  for (let at = 0; at < 30; at += 1) denials.note("/kv/*", { actor: "a", path: `/kv/${at}` });
  denials.note("/kv/*", { actor: "b", path: "/kv/b" });
  denials.note("/v1/kv/*", { actor: "a", path: "/v1/kv/a" });
  const first = [
    { actor: "a", path: "/kv/0" },
    { actor: "b", path: "/kv/b" },
    { actor: "a", path: "/v1/kv/a" },
  ];
  expect(lines).toEqual(first);
  minute();
  minute();
  expect(lines).toEqual([...first, { actor: "a", path: "/kv/29", count: 29 }]);
  denials.note("/kv/*", { actor: "a", path: "/kv/later" });
  expect(lines.at(-1)).toEqual({ actor: "a", path: "/kv/later" });
});
