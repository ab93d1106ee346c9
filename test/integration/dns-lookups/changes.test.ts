import { expect, test } from "bun:test";
import { createWorld, row } from "./world.ts";

const NAMES = ["web.service.east.consul", "web.query.consul"];

function start(count) {
  const world = createWorld(
    Array.from({ length: count }, (_, at) => row("web", `e${at}`, `10.2.${at >> 8}.${at % 256}`)),
  );
  world.setQuery("web", { service: "web", nearestCount: 1 });
  return world;
}

test.each(NAMES)("a change in a neighbour reaches %s without a timer, also at a client agent", async (name) => {
  const { east, lookups, server, client } = start(1);
  for (const agent of [server, client]) expect(await agent.ask(name)).toBe("NOERROR 10.2.0.0");
  east.rows = [row("web", "new", "10.2.1.1")];
  lookups.noteRemoteChange();
  await Bun.sleep(0);
  for (const agent of [client, server]) expect(await agent.ask(name)).toBe("NOERROR 10.2.1.1");
});

test.each(NAMES)("a client agent does not fetch an unchanged %s again", async (name) => {
  const { clock, client, connection } = start(20);
  const first = await client.ask(name, "A", "tcp");
  connection.bytes = 0;
  await clock.pass(1500);
  expect(await client.ask(name, "A", "tcp")).toBe(first);
  expect(connection.bytes).toBeWithin(1, 100);
});

test.each(NAMES)("constant changes do not make a server resolve a large %s for each lookup", async (name) => {
  const { clock, east, lookups, client } = start(500);
  for (let count = 0; count < 20; count += 1) {
    await client.ask(name);
    lookups.noteRemoteChange();
    await new Promise((resolve) => void setImmediate(resolve));
    await clock.pass(2);
  }
  expect(east.paths.filter((path) => path.includes("/health/")).length).toBeWithin(2, 7);
});
