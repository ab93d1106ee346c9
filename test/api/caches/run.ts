// One run with one seed, in the edited copy of the source. CACHES_FAULT has the ID of a fault to switch on.
import { createPrng } from "../../../src/base/index.ts";
import { runCleanUps } from "../../clean-up.ts";
import { SEED } from "../../fuzz.ts";
import { CHANGES, populate, RARE_CHANGES } from "./changes.ts";
import { compare, WrongAnswer } from "./compare.ts";
import { runOutages } from "./outages.ts";
import { hitsOf, plant } from "./probes.ts";
import { drawDnsRead, drawRead, READ_ROUTES, readsOf } from "./reads.ts";
import { EDITS, ROWS } from "./rows.ts";
import { startWorld, type World } from "./world.ts";

const STEP_COUNT = 15;
const CHANGES_PER_STEP = 4;
/** A drawn read is sent after so many steps in a row, so that the later ones find it cached. */
const STEPS_PER_READ = 2;
const STEPS_PER_MARK = 5;
const { CACHES_FAULT } = process.env;
const FAULT = CACHES_FAULT === undefined ? undefined : EDITS[Number(CACHES_FAULT)];
/** A fault must be found by its own row's reads, or by the outages. */
const ROW_READS = Object.values(ROWS)
  .filter(({ edits }) => FAULT === undefined || edits.includes(FAULT))
  .flatMap(({ reads = [] }) => reads);

const random = createPrng(SEED);
const done: string[] = [];

try {
  const world = await startWorld();
  await populate(world, random);
  if (FAULT !== undefined) plant(Number(CACHES_FAULT));
  if (ROW_READS.length > 0) await runSteps(world);
  await runOutages(world, random);
  if (FAULT === undefined) rejectUnreached();
} catch (cause) {
  console.log(cause instanceof WrongAnswer ? `Wrong answer: ${cause.message}` : cause);
  console.log(`After these steps:\n${done.slice(-STEPS_PER_MARK).join("\n")}\nRepeat with FUZZ_SEED=${SEED}`);
  process.exitCode = 1;
}
await runCleanUps();
process.exit();

async function runSteps(world: World) {
  const changes = dealt(Object.entries(CHANGES));
  const rare = dealt(Object.entries(RARE_CHANGES));
  const routes = dealt(READ_ROUTES);
  const drawn = [];
  for (let step = 0; step < STEP_COUNT; step += 1) {
    if (step % STEPS_PER_MARK === 0) await mark(world);
    const hasRare = step % 2 === 1 && step < 2 * Object.keys(RARE_CHANGES).length;
    const chosen = [...some(changes, CHANGES_PER_STEP), ...some(rare, Number(hasRare))];
    done.push(`${step}: ${chosen.map(([name]) => name).join(", ")}`);
    for (const [, change] of chosen) await change(world, random);
    // Each route is drawn at least once.
    const ofRoutes = some(routes, Math.ceil(READ_ROUTES.length / STEP_COUNT));
    drawn.push([...ofRoutes.flatMap((route) => [0, 1].map(() => drawRead(world, random, route))), drawDnsRead(random)]);
    await compare(world, [
      ...readsOf(world, ROW_READS),
      ...(FAULT === undefined ? drawn.slice(-STEPS_PER_READ).flat() : []),
    ]);
  }
}

/** Notes the present index, whose state the first server then keeps, and reads it after a change. */
async function mark(world: World) {
  const { ask, indexes } = world;
  for (const value of ["before", "at"]) await ask("PUT /kv/web/known", value);
  indexes.push((await ask("GET /kv/?at=0&limit=1")).at);
  await ask("PUT /kv/web/known", "after");
  const reads = readsOf(
    world,
    ROW_READS.filter((read) => read.includes("$")),
  );
  // The second round finds them cached.
  for (const round of [reads, reads]) await compare(world, round);
}

function rejectUnreached() {
  const unreached = Object.entries(ROWS).flatMap(([name, { edits }]) =>
    edits
      .filter((edit) => edit.kind === "hit" && hitsOf(EDITS.indexOf(edit)) === 0)
      .map(({ place }) => `${name}: ${place}`),
  );
  if (unreached.length > 0) throw new Error(`No read has hit these caches:\n${unreached.join("\n")}`);
}

/** The items in random order, again and again. */
function* dealt<T>(items: readonly T[]): Generator<T> {
  for (;;) {
    const rest = [...items];
    while (rest.length > 0) yield* rest.splice(random.between(0, rest.length), 1);
  }
}

function some<T>(items: Iterator<T>, count: number): T[] {
  return Array.from({ length: count }, () => items.next().value);
}
