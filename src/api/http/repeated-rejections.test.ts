import { expect, test } from "bun:test";
import { RepeatedRejections } from "./repeated-rejections.ts";

function given() {
  const lines = [];
  const due = [];
  const clock = { now: () => 0, at: (_, task) => ({ cancel: () => undefined, place: due.push(task) }) };
  const rejections = new RepeatedRejections(clock, (line) => void lines.push(line));
  const reject = (count, fields = {}, route = "/kv/*") => {
    for (let at = 0; at < count; at += 1)
      rejections.note(route, { actor: "a", address: "h", method: "GET", status: 403, path: `/${at}`, ...fields });
    return lines.splice(0).length;
  };
  const minute = () => {
    for (const task of due.splice(0)) task();
    return lines.splice(0);
  };
  return { reject, minute };
}

test("after 100 lines in a minute, one line counts the rest, and other callers, routes and statuses keep theirs", () => {
  const { reject, minute } = given();
  expect([reject(250), reject(1, { address: "other" })]).toEqual([100, 0]);
  expect([reject(1, { actor: "b" }), reject(1, {}, "/sessions"), reject(1, { status: 409 })]).toEqual([1, 1, 1]);
  expect([reject(101, { actor: "unknown" }), reject(1, { actor: "unknown", address: "other" })]).toEqual([100, 1]);
  expect(minute()).toMatchObject([
    { actor: "a", count: 151 },
    { actor: "unknown", path: "/100", count: 1 },
  ]);
  expect([reject(101), minute().length, minute().length]).toEqual([100, 1, 0]);
});

test("callers beyond the 10,000th share one count", () => {
  const { reject, minute } = given();
  for (let at = 0; at < 10_150; at += 1) reject(1, { actor: String(at) });
  expect(minute()).toMatchObject([{ actor: "10149", count: 50 }]);
});
