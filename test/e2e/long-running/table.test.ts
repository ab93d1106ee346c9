// Everything that runs until it is stopped, at a follower and a client agent, through the events of a year. In each cell
// it delivers the next change, or exits as the manual says. While an event lasts, it may instead log the cause.
import { afterAll, expect, spyOn, test } from "bun:test";
import { LeaseKeeper } from "../../../src/replica/keepers/lease-keeper.ts";
import { stopAgents } from "../../api/agent.ts";
import { asAdmin } from "../../api/linked.ts";
import { cleanUp } from "../agent-process.ts";
import { expectListed } from "../../listed.ts";
import { reportLog, until } from "../../until.ts";
import { LONG_RUNNING } from "./commands.ts";
import { EVENTS, NO_LEADER, REVOKED, type Event } from "./events.ts";
import { EXITS } from "./exits.ts";
import { OutageWitness } from "./outage-witness.ts";
import { KEY, ROWS, type Context, type Row, type Running } from "./rows.ts";
import { startSite, type Place } from "./site.ts";

interface Cell {
  readonly row: Row;
  readonly place: Place;
  readonly name: string;
  running?: Running;
  /** The length of its log when the event began. */
  logStart: number;
  /** When its lock was last known to be held. */
  heldAt?: number;
}

const renewals = spyOn(LeaseKeeper.prototype, "renew");
const site = await startSite();
const cells: readonly Cell[] = site.places.flatMap((place) =>
  ROWS.map((row) => ({ row, place, name: `${row.command} (${row.variant ?? "-"}) at the ${place.name}`, logStart: 0 })),
);
const forgetLogs = cells.map((cell) => reportLog(cell.name, () => cell.running?.log() ?? ""));
const witnesses = new Map(site.places.map((place) => [place, new OutageWitness(place.agent.plainUrl)]));
let count = 0;

afterAll(async () => {
  await cleanUp();
  await stopAgents();
  renewals.mockRestore();
  for (const forget of forgetLogs) forget();
});

test("every command that runs until it is stopped has a row, and every listed exit an event", () => {
  const commands = ROWS.map(({ command }) => command);
  expectListed("ROWS in rows.ts", commands, [...LONG_RUNNING, "kv.watch", "withLock", "services.register"]);
  const names = [NO_LEADER, ...EVENTS, REVOKED].map(({ name }) => name);
  expect(EXITS.filter(([name]) => !names.includes(name))).toEqual([]);
});

test(NO_LEADER.name, async () => {
  await write(asJson("first"));
  const start = await prepareStopped();
  await NO_LEADER.begin(site);
  start();
  await untilEach("says why it waits", cells, (cell) => {
    const probe = explaining(cell, NO_LEADER, "first");
    // Some probes ask the leader.
    return async () => probe().catch(() => false);
  });
  await NO_LEADER.end(site);
  await deliver(cells);
  // The planned outage must not excuse a lock that the next event ends, so every lock is seen held after it.
  await untilWitnessesServed();
  await deliver(cells);
  expectExits(NO_LEADER);
});

test.each(EVENTS.map((event) => [event.name, event] as const))("%s", async (_, event) => {
  await begin(event);
  if (event.cause !== undefined) await deliver(cells, event);
  await event.end?.(site);
  await deliver(cells);
  // The first change may have come through a connection from before the event.
  await deliver(cells.filter(({ running }) => !running.isPeriodic));
  expectExits(event);
});

test(REVOKED.name, async () => {
  await begin(REVOKED);
  const probes = cells.map(({ running }) => running.expect("revoked"));
  await write(asJson("revoked"));
  const isListed = ({ row }: Cell) => EXITS.some(([name, command]) => name === REVOKED.name && command === row.command);
  await untilEach("stops", cells, (cell) => () => !isListed(cell) && hasLogged(cell, REVOKED));
  for (const [at, { name }] of cells.entries()) expect([name, await probes[at]()]).toEqual([name, false]);
  expectExits(REVOKED);
});

/** Returns the function that starts every row that does not run. */
async function prepareStopped() {
  const stopped = cells.filter(({ running }) => running === undefined || running.exit() !== undefined);
  const renewalsOf = (session: string) => renewals.mock.calls.filter(([id]) => id === session).length;
  const contexts: Context[] = stopped.map(({ place }) => ({ site, place, id: `row-${(count += 1)}`, renewalsOf }));
  for (const [at, { row }] of stopped.entries()) await row.prepare?.(contexts[at]);
  return () => {
    for (const [at, cell] of stopped.entries()) cell.running = cell.row.start(contexts[at]);
    return stopped;
  };
}

/** Every row is at work when the event begins. */
async function begin(event: Event) {
  const started = (await prepareStopped())();
  const { waiters = [], others = [] } = Object.groupBy(started, ({ running }) =>
    running.isWaiting ? "waiters" : "others",
  );
  await untilEach("waits", waiters, ({ running }) => running.isWaiting);
  if (others.length > 0) await deliver(others);
  expect(
    cells.filter((cell) => hasExited(cell) && !isStarved(cell)).map(({ name, running }) => [name, running.exit()]),
  ).toEqual([]);
  await untilWitnessesServed();
  for (const cell of cells) cell.logStart = cell.running.log().length;
  await event.begin(site);
}

/** A witness that is never served would excuse every lost lock. */
async function untilWitnessesServed() {
  await until("no witness sees an outage", () =>
    witnesses.values().every((one) => !one.hasSeenFatalOutageSince(Infinity)),
  );
}

/** Writes one change. While an event is `lasting`, a row may log its cause instead of delivering the change. */
async function deliver(to: readonly Cell[], lasting?: Event) {
  const mark = `change-${String((count += 1)).padStart(4, "0")}`;
  const probes = new Map(to.map((cell) => [cell, explaining(cell, lasting, mark)]));
  await write((lasting?.valueWith ?? asJson)(mark));
  await untilEach(`delivers ${mark}`, to, (cell) => probes.get(cell));
}

function explaining(cell: Cell, lasting: Event | undefined, mark: string) {
  const hasDelivered = cell.running.expect(mark);
  const since = performance.now();
  return async () => {
    if (lasting !== undefined && hasLogged(cell, lasting)) return true;
    const isDelivered = await hasDelivered();
    if (isDelivered && cell.running.isCommandRunning !== undefined) cell.heldAt = since;
    return isDelivered;
  };
}

function hasLogged({ running, logStart }: Cell, { cause }: Event) {
  return cause.test(running.log().slice(logStart));
}

/** An exit also ends the wait for a cell: `expectExits` judges it. */
async function untilEach(what: string, among: readonly Cell[], probeOf: (cell: Cell) => () => unknown) {
  let pending = among.map((cell) => ({ cell, probe: probeOf(cell) }));
  const left = async () => {
    const results = await Promise.all(pending.map(async ({ cell, probe }) => hasExited(cell) || probe()));
    pending = pending.filter((_, at) => !results[at]);
    return pending.map(({ cell }) => cell.name);
  };
  await until(`each row ${what}`, left, { equals: [], everyMs: 200 });
}

function hasExited({ running }: Cell) {
  return running.exit() !== undefined;
}

function isStarved({ running, place, heldAt = 0 }: Cell) {
  const isUnrenewed = running.exit().includes("could not be renewed");
  return isUnrenewed && witnesses.get(place).hasSeenFatalOutageSince(heldAt);
}

function expectExits(event: Event) {
  const listed = EXITS.filter(([name]) => name === event.name);
  const failed = cells.filter(({ running }) => running.exit() || (running.exit() === "" && !running.isWaiting));
  const entryOf = ({ row, running }: Cell) =>
    listed.find(([, command, error]) => command === row.command && running.exit().includes(error));
  const isExplained = ({ running }: Cell) => event.cause?.test(running.log() + running.exit()) !== false;
  const starved = failed.filter(isStarved);
  for (const { name } of starved) console.log(`SKIP: "${event.name}" for ${name}, as the machine is starved`);
  const wrong = failed.filter((cell) => !isStarved(cell) && (entryOf(cell) === undefined || !isExplained(cell)));
  expect(wrong.map(({ name, running }) => [name, running.exit()])).toEqual([]);
  const isMissing = (entry) => !failed.some((cell) => entryOf(cell) === entry);
  expect(listed.filter((entry) => isMissing(entry) && !starved.some(({ row }) => row.command === entry[1]))).toEqual(
    [],
  );
  expect(failed.filter(({ running }) => running.isCommandRunning?.()).map(({ name }) => name)).toEqual([]);
}

function asJson(mark: string) {
  return JSON.stringify({ mark });
}

async function write(value: string) {
  for (const datacenter of [site.west, site.east])
    await until("the change is written", async () => asAdmin(datacenter, `PUT /kv/${KEY}`, value), {
      is: ({ status }) => status === 200,
    });
}
