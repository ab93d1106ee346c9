import { expect, test } from "bun:test";
import { err, ok } from "../base/index.ts";
import { Thread } from "./thread.ts";

const SCRIPT = `onmessage = ({ data }) => {
  if (data.does === "throw") throw new Error("a bug");
  if (data.does === "exit") process.exit();
  if (data.does === "reply") postMessage(data);
};`;
const start = () => new Thread(new URL(URL.createObjectURL(new Blob([SCRIPT]))), "a job");

test("a reply ends the call with its ID, and a cancellation only that call", async () => {
  const thread = start();
  const [first, second] = [thread.call({ id: 1 }), thread.call({ id: 2 })];
  thread.cancel({ id: 2 }, "cancelled");
  expect(await thread.call({ id: 3, does: "reply" })).toEqual(ok({ id: 3, does: "reply" }));
  expect(await thread.call({ does: "reply" })).toEqual(ok({ does: "reply" }));
  thread.end("closed");
  await thread.gone;
  expect([await first, await second, await thread.call({})]).toEqual([err("closed"), err("cancelled"), err("closed")]);
});

test.each([
  ["throw", /^The thread of a job failed: [^]*a bug/],
  ["exit", /^The thread of a job ended$/],
])("all waiting and later calls fail after a Worker's %s", async (does, reason) => {
  const thread = start();
  const outcomes = await Promise.all([thread.call({ id: 1 }), thread.call({ id: 2, does })]);
  await thread.gone;
  for (const outcome of [...outcomes, await thread.call({ id: 3, does: "reply" })])
    expect(outcome).toEqual(err(expect.stringMatching(reason)));
});
