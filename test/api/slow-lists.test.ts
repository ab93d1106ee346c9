// The lists and parts on which slow tests rely, checked without an agent, so that `scripts/test` finds a missing entry.
import { expect, test } from "bun:test";
import { COMMANDS } from "../../src/cli/commands.ts";
import { COMMANDS as CONSUL_COMMANDS } from "../../src/cli/consul/run.ts";
import { SETTINGS } from "../../src/config/index.ts";
import { PAGE_RESOURCES } from "../../src/ui/page-resources.ts";
import { AGENTS, ENDING, LONG_RUNNING } from "../e2e/long-running/commands.ts";
import { EXITS } from "../e2e/long-running/exits.ts";
import { PORTS, WITHOUT_ENTRY } from "../e2e/overload/ports.ts";
import { expectListed } from "../listed.ts";
import { PAGES } from "../ui/page-contents.ts";
import { APIS } from "./every-api/apis.ts";
import { LASTING_ROUTES, SLOWLY_READ, waitingOf, WITHOUT_COPY } from "./leaks/lasting.ts";
import { MARKERS, markersIn } from "./leaks/planted.ts";
import { ROUTES } from "./leaks/requests.ts";

test("every route that waits or streams has an entry", () => {
  expectListed(
    "waitingOf, SLOWLY_READ or WITHOUT_COPY in test/api/leaks/lasting.ts",
    Object.keys({ ...waitingOf({}), ...SLOWLY_READ, ...WITHOUT_COPY }),
    LASTING_ROUTES,
  );
});

test("every API has an entry", () => {
  const names = ROUTES.map(({ api }) => api);
  expectListed("APIS in test/api/every-api/apis.ts", Object.keys(APIS), names);
});

test("every setting for a port has an entry", () => {
  expectListed(
    "PORTS or WITHOUT_ENTRY in test/e2e/overload/ports.ts",
    [...PORTS.map(({ setting }) => setting), ...WITHOUT_ENTRY],
    SETTINGS.map(({ key }) => key).filter((key) => /(?:^|[._])(?:port|bind_addr)$/.test(key)),
  );
});

test("every page of the web UI has an entry", () => {
  expectListed("PAGES in test/ui/page-contents.ts", Object.keys(PAGES), Object.keys(PAGE_RESOURCES));
});

test("every command either ends by itself, or is among those that run until they are stopped", () => {
  const declared = [
    ...COMMANDS.map(({ path, flags }) => [`konsul ${path.join(" ")}`, flags.map(({ name }) => name)] as const),
    ...CONSUL_COMMANDS.map(({ name, flags }) => [`consul ${name}`, Object.keys(flags)] as const),
  ];
  expectListed(
    "LONG_RUNNING or ENDING in test/e2e/long-running/commands.ts",
    [...LONG_RUNNING, ...AGENTS, ...ENDING],
    declared.map(([name]) => name),
  );
  const withEndlessMode = declared.filter(([, flags]) => flags.some((flag) => /^(?:watch|follow|once)$/.test(flag)));
  expect(withEndlessMode.map(([name]) => name).filter((name) => !LONG_RUNNING.includes(name))).toEqual([]);
});

test("the manual lists the same exits of long-running commands as their table", async () => {
  const page = await Bun.file(new URL("../../docs/reference/long-running.md", import.meta.url)).text();
  const rows = Array.from(page.split("## What ends a command")[1].matchAll(/^\| (.+) \| (`.+) \| `(.+)` \|$/gm));
  const exits = rows.flatMap(([, event, commands, error]) =>
    Array.from(commands.matchAll(/(?:^|, )`([^`]+)`/g), ([, command]) => [event, command, error]),
  );
  expect(exits).toEqual(EXITS);
});

test("every marker is found in base64, at any offset and among any bytes", () => {
  for (const [at, marker] of [...MARKERS.keys()].entries())
    for (const count of [0, 1, 2]) {
      const around = Buffer.alloc(count, at);
      const bytes = Buffer.concat([around, Buffer.from(marker), around]);
      expect([...markersIn(`{"value":"${bytes.toString("base64")}"}`)]).toEqual([marker]);
    }
});
