import { ok } from "node:assert";

/** Checks the invariants of the roles that the top of `agent/client/link.ts` lists. */
export function checkInvariants({ roles, server: active }) {
  const { standby, suspect, probes } = roles;
  const all = Object.values(roles).flat().filter(Boolean);
  ok(new Set(all).size === all.length, "A connection has two roles");
  ok(!all.some(({ isClosed }) => isClosed), "A closed connection has a role");
  if (active === undefined) return;
  ok(suspect === undefined, "There is a suspect beside an active server");
  ok(active.isStale || probes.length === 0, "There is a probe beside a fresh server");
  ok(standby?.key !== active.key || standby.currentAt === -Infinity, "The standby is at the active server");
}
