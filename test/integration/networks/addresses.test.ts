import { expect, test } from "bun:test";
import { requires } from "../../requires.ts";
import { runOnOwnHost } from "./own-host.ts";

/**
 * A silent address drops packets. A frozen one accepts connections, and never responds. An empty one has a server
 * without a cluster, which drops a client agent after the handshake.
 */
const STATES = ["works", "refuses", "silent", "frozen", "empty"];
const withOneMore = (cases) => cases.flatMap((states) => STATES.map((state) => [...states, state]));
const ONE = withOneMore([[]]);
const CASES = [...ONE, ...withOneMore(ONE), ...withOneMore(withOneMore(ONE))];
const HOSTS = { "one.test": [10], "two.test": [10, 11], "three.test": [10, 11, 12] };
const LINES = Object.entries(HOSTS).flatMap(([name, ends]) => ends.map((end) => `127.0.0.${end} ${name}\n`));
const FILES = { hosts: LINES.join(""), "host.conf": "multi on\n", "nsswitch.conf": "hosts: files\n" };
const CAN_RUN = requires("permission to mount", "network namespaces");

function expectedOf(states: readonly string[]): string {
  if (states.includes("works")) return "reached";
  return states.every((state) => state === "refuses") ? "refused" : "not refused";
}

test.if(CAN_RUN).concurrent.each(["server", "client agent"])(
  "a %s reaches a name if any of its addresses works, and takes it for refused only if all refuse",
  async (role) => {
    const outcomes = await runOnOwnHost("addresses-child.ts", FILES, { role, cases: CASES });
    const lines = (all) => CASES.map((states, at) => `${states.join(", ")}: ${all[at]}`);
    expect(lines(outcomes)).toEqual(lines(CASES.map(expectedOf)));
  },
);

test.if(CAN_RUN).concurrent.each([false, true])(
  "an address that accepts too late is closed unnoticed, TLS %p",
  async (hasTls) => {
    expect(await runOnOwnHost("late-child.ts", FILES, hasTls)).toEqual(["127.0.0.11"]);
  },
);
