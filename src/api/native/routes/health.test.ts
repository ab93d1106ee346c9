import { describe, expect, test } from "bun:test";
import { ready } from "./health.ts";

const respond = { json: (body: unknown, status = 200) => Response.json(body, { status }) };

interface Node {
  readonly condition: { readonly kind: string; readonly reason?: string };
  readonly role: string;
  readonly leader: string | undefined;
  readonly hasCaughtUp: boolean;
  /** Entries that are committed and not applied here. */
  readonly lag: number;
  readonly ageMs: number;
  readonly isBehind?: boolean;
}

const SOUND: Node = {
  condition: { kind: "running" },
  role: "follower",
  leader: "a~0",
  hasCaughtUp: true,
  lag: 100,
  ageMs: 5_000,
};

async function askedOf(change: Partial<Node>): Promise<readonly [status: number, reason: unknown]> {
  const { condition, role, leader, hasCaughtUp, lag, ageMs, isBehind } = { ...SOUND, ...change };
  const context = {
    health: { lagEntriesMax: 100, lagMsMax: 5_000, lastContactMsMax: 2_000 },
    access: { isEnabled: false },
    awaitsFirstVote: () => false,
    fullDisks: { bytesToFree: () => change.bytesToFree ?? 0 },
    stalls: { isOwnDiskStalled: false },
    replica: {
      clusterVersion: () => 8,
      mayAwaitRestore: () => false,
      status: () => ({ condition, core: { role, leader, applied: 1_000 }, leaderCommit: 1_000 + lag }),
      freshness: () => ({ ageMs }),
      isOlderThan: (limitMs) => ageMs > limitMs,
      isBehind: () => isBehind,
      hasCaughtUp: () => hasCaughtUp,
    },
  };
  const response = ready(context, { respond, origin: { kind: "client" } });
  return [response.status, Object(await response.json()).reason];
}

describe("/health/ready", () => {
  test("is 200 as long as nothing is above its threshold", async () => {
    expect(await askedOf({})).toEqual([200, undefined]);
    expect(await askedOf({ bytesToFree: 1 })).toEqual([200, undefined]);
  });

  test("names the reason, for each threshold and for the conditions without one", async () => {
    for (const [change, reason] of [
      [{ lag: 101 }, "this node is 101 entries behind the leader"],
      [{ isBehind: true }, "this node has been behind for 5000 ms"],
      [{ isBehind: true, bytesToFree: 1 }, "the disk of this server is full"],
      [{ ageMs: 5_001 }, "this node has been behind for 5001 ms"],
      [{ lag: 0, ageMs: 2_001 }, "this node has had no contact with the leader for 2001 ms"],
      [{ hasCaughtUp: false, lag: 3 }, "this node has not caught up since it started: 3 entries are missing"],
      [{ leader: undefined }, "no cluster leader"],
      [{ condition: { kind: "untrusted", reason: "its log is gone" } }, "its log is gone"],
      [{ condition: { kind: "starting" } }, "this node is not running"],
    ] as const) {
      expect([change, await askedOf(change)]).toEqual([change, [503, reason]]);
    }
    expect(await askedOf({ role: "removed" })).toEqual([503, expect.stringContaining("empty data directory")]);
  });
});
