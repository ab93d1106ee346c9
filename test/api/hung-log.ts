import { spyOn } from "bun:test";
import { Turn } from "../../src/node/turn.ts";
import { until } from "../until.ts";

const heals = [];

/** The log of this in-process server stores nothing until `heal`. */
export async function hangDisk(id: string) {
  const submit = spyOn(Turn.prototype, "submit");
  const turn = await until(
    `${id} gets a message`,
    () => submit.mock.contexts[submit.mock.calls.findIndex(([event]) => event.message?.to.startsWith(id))],
  ).finally(() => submit.mockRestore());
  turn.disk.flush = () => undefined;
  heals.push(() => Reflect.deleteProperty(turn.disk, "flush"));
}

export function heal() {
  for (const one of heals.splice(0)) one();
}
