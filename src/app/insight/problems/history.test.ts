import { expect, test } from "bun:test";
import { createKonsulFsm } from "../../../fsm/index.ts";
import { HISTORY_PROBLEMS } from "./history.ts";
import { textFor } from "./problem.ts";

test("only a reader with the permission learns the writer's full name", () => {
  const author = { by: "gone", subject: { method: "kubernetes", name: "shop/orders" } };
  const [finding] = HISTORY_PROBLEMS[0].find({
    history: { shortage: { author } },
    replica: { fsm: createKonsulFsm() },
  });
  expect(textFor(finding)).toStartWith('The application "kubernetes: (hidden)" has written the most.');
  expect(textFor(finding, { may: () => true })).toContain("kubernetes: shop/orders");
});
