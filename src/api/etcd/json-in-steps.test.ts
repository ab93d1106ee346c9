import { expect, test } from "bun:test";
import { forSeeds, randomBytes } from "../../../test/fuzz.ts";
import { jsonInSteps } from "./json-in-steps.ts";
import { toJson } from "./json.ts";
import { KeyValue, TxnResponse } from "./messages.ts";
import { encode } from "./protobuf.ts";

function responsesOf(random, depth: number) {
  const pair = () => {
    const one = {
      key: randomBytes(random, 5),
      version: 2,
      value: Buffer.alloc(random.chance(0.002) ? 70_000 : random.pick([0, 9])),
    };
    return random.chance(0.5) ? one : encode(KeyValue, one);
  };
  const pairs = () => Array.from({ length: random.pick([0, 1, 1000]) }, pair);
  return Array.from({ length: random.between(0, 4) }, () =>
    random.pick([
      () => ({ response_range: { header: { revision: 7 }, kvs: pairs(), count: random.between(0, 2), more: false } }),
      () => ({ response_delete_range: { header: {}, prev_kvs: pairs() } }),
      () => ({ response_put: { prev_kv: { key: randomBytes(random, 1), value: Buffer.alloc(70_000) } } }),
      () => ({ response_txn: { succeeded: true, responses: depth === 0 ? [] : responsesOf(random, depth - 1) } }),
    ])(),
  );
}

test("a message has the same bytes in steps as at once, and a large one takes several", async () => {
  await forSeeds(30, (random) => {
    const message = { header: { revision: 9 }, responses: responsesOf(random, 2) };
    const steps = jsonInSteps(TxnResponse, message);
    let [step, count] = [steps.next(), 0];
    for (; step.done !== true; count += 1) step = steps.next();
    const text = JSON.stringify(toJson(TxnResponse, message));
    expect([Buffer.from(step.value).toString() === text, count >= Math.floor(text.length / 120_000)]).toEqual([
      true,
      true,
    ]);
  });
});
