import { mendableTo } from "../disk/marred.ts";
import type { Host } from "../host.ts";
import type { World } from "../world.ts";
import { whyKept } from "./budget.ts";
import type { Fate, SkipReason } from "./fate.ts";
import type { FaultBody } from "./fault.ts";

export function wipe(world: World, host: Host, downMs: number): "executed" | SkipReason {
  // A server that has not joined yet loses its promise to another one.
  const problem = host.hasIdentity ? whyKept(world, host) : undefined;
  if (problem !== undefined) return problem;
  host.wipe(downMs);
  return "executed";
}

export function failSync(world: World, host: Host, downMs: number): Fate {
  const problem = host.process === undefined ? "no target" : whyKept(world, host);
  if (problem !== undefined) return problem;
  host.isLost = true;
  host.log.failNextSync();
  const { key } = host;
  world.scheduler.after(downMs + 200, () => {
    if (host.key === key) host.wipe(downMs);
  });
  return "executed";
}

/** Makes the newest snapshot unreadable. That costs the disk unless the one before can take its place. */
export function damageSnapshot(world: World, host: Host): Fate {
  const { snapshots, log, process } = host;
  const [newest, before] = snapshots.listWhole().toReversed();
  if (newest === undefined) return "nothing to act on";
  // The log is about to be reset to a snapshot that its node has not restored yet.
  const isRestored = newest.index <= (process?.applied ?? -1);
  const isSpare = isRestored && before !== undefined && before.index >= log.image.base.index && isFlawless(host);
  const problem = isSpare ? undefined : whyKept(world, host);
  if (problem !== undefined) return problem;
  snapshots.damage(newest.id);
  return "executed";
}

/** Damage that no snapshot repairs costs the disk. */
export function rot(world: World, host: Host, { place, at }: Extract<FaultBody, { kind: "bit-rot" }>): Fate {
  const { log, snapshots } = host;
  const { image } = log;
  const index = image.base.index + 1 + Math.floor(at * image.entries.length);
  const isThere = place === "entry" ? index <= image.lastIndex : snapshots.listWhole().length > 0;
  if (host.isLost || !isThere) return "nothing to act on";
  const isMendable = place === "entry" && index <= mendableTo(image, snapshots);
  const problem = isMendable ? undefined : whyKept(world, host);
  if (problem !== undefined) return problem;
  if (place === "entry") image.rot(index);
  else for (const { id } of snapshots.list()) snapshots.damage(id);
  return "executed";
}

function isFlawless({ log, snapshots }: Host): boolean {
  return log.image.rotten.size === 0 && !snapshots.hasDamaged;
}
