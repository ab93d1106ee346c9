/** So many requests or descriptors are examined in one turn of the event loop. */
const STEPS_IN_TURN = 256;

/** Calls `step` with each number below `count`, and yields where the event loop should get a turn. */
export function* inTurns(count: number, step: (at: number) => void): Generator<undefined, void> {
  for (let at = 0; at < count; at += 1) {
    step(at);
    if (at % STEPS_IN_TURN === STEPS_IN_TURN - 1) yield;
  }
}
