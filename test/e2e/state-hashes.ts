import { expect } from "bun:test";
import { until } from "../until.ts";
import { konsul, temporaryFolder } from "./agent-process.ts";

/**
 * Compares the states in the servers' memory, by a backup of each. Every backup is noted in the state, so only those of
 * one index can be compared: all are begun before any is read.
 */
export async function expectSameState(urls: readonly string[]) {
  const directory = temporaryFolder();
  const inspect = async (response: Response, at: number) => {
    await Bun.write(`${directory}/${at}`, await response.bytes());
    return JSON.parse((await konsul(["snapshot", "inspect", `${directory}/${at}`, "--json"])).out);
  };
  const backups = async () =>
    Promise.all((await Promise.all(urls.map(async (url) => fetch(`${url}/snapshot?stale`)))).map(inspect));
  const states = await until("all servers are at the same index", backups, {
    is: (seen) => new Set(seen.map(({ index }) => index)).size === 1,
  });
  const hashes = states.map(({ state_hash: hash }) => hash);
  expect(hashes[0]).toMatch(/^[0-9a-f]{16}$/);
  expect(hashes).toEqual(urls.map(() => hashes[0]));
}
