import { EMPTY_BYTES, keyText } from "../../base/index.ts";
import {
  ANONYMOUS,
  isLastRun,
  isLinkAccessor,
  placementOf,
  type BackupDifference,
  type KonsulFsm,
  type KvMoment,
  type QueryRow,
} from "../../fsm/index.ts";
import { changedAcls, type ChangedAcls } from "./changed-acls.ts";

export interface NamedToken {
  readonly accessor: string;
  readonly description: string;
}

/** What a restore does that its counts do not show. All lists are sorted. */
export interface BackupEffects {
  /** Tokens of the backup that do not work now, and would again. */
  readonly revivedTokens: readonly NamedToken[];
  readonly lostTokens: readonly NamedToken[];
  /** The hashes of the secrets that work after the restore. */
  readonly secretHashes: ReadonlySet<string>;
  readonly changedAcls: ChangedAcls;
  /** The stored text of autopilot's settings after the restore; empty: none. */
  readonly autopilot: string;
  /** Services whose instances, or their addresses, ports or tags, differ from the backup's. */
  readonly services: readonly string[];
  /** The keys in which `konsul lock --once-per` has recorded a run that the backup lacks. */
  readonly lastRuns: readonly string[];
  /** The prepared queries after the restore. */
  readonly queries: readonly QueryRow[];
}

type Token = readonly [
  accessor: string,
  row: { readonly secretHash: string; readonly description: string; readonly expiresAt: number },
];

/** Work between two pauses. */
const STEP = { keys: 10_000, services: 100 };

/** `keys`: those that `backup` was compared with. `pause` lets other requests be served. */
export async function backupEffects(
  { fsm, keys, backup }: { readonly fsm: KonsulFsm; readonly keys: KvMoment; readonly backup: BackupDifference },
  nowMs: number,
  pause: () => Promise<void>,
): Promise<BackupEffects> {
  // A restore keeps the tokens of links.
  const present = fsm.acl.tokens().filter(([accessor]) => !isLinkAccessor(accessor));
  const restored = [...backup.acls.rows.tokens()];
  return {
    revivedTokens: tokensOnlyIn(restored, present, nowMs),
    lostTokens: tokensOnlyIn(present, restored, nowMs),
    secretHashes: workingHashes(restored, nowMs),
    changedAcls: await changedAcls(fsm.acl.moment(), backup.acls.rows, pause),
    autopilot: backup.settings.get("autopilot") ?? "",
    services: await differingServices(fsm, backup, pause),
    lastRuns: await lostRuns(keys, backup, pause),
    queries: backup.queries,
  };
}

function tokensOnlyIn(these: readonly Token[], others: readonly Token[], nowMs: number): readonly NamedToken[] {
  const secrets = workingHashes(others, nowMs);
  return these
    .filter((token) => works(token, nowMs) && !secrets.has(token[1].secretHash))
    .map(([accessor, { description }]) => ({ accessor, description }));
}

function workingHashes(tokens: readonly Token[], nowMs: number): ReadonlySet<string> {
  return new Set(tokens.filter((token) => works(token, nowMs)).map(([, { secretHash }]) => secretHash));
}

function works([accessor, { expiresAt }]: Token, nowMs: number): boolean {
  return accessor !== ANONYMOUS && (expiresAt === 0 || expiresAt > nowMs);
}

async function differingServices(
  { registry }: KonsulFsm,
  { placements }: BackupDifference,
  pause: () => Promise<void>,
): Promise<readonly string[]> {
  const differing: string[] = [];
  for (const [at, name] of [...new Set([...registry.serviceNames(), ...placements.keys()])].toSorted().entries()) {
    if (at % STEP.services === 0) await pause();
    const instances = registry.instancesOf(name).filter(({ instance }) => instance.origin !== "server");
    const present = new Set(instances.map(({ instance }) => placementOf(instance)));
    if (present.symmetricDifference(placements.get(name) ?? new Set()).size > 0) differing.push(name);
  }
  return differing;
}

async function lostRuns(
  keys: KvMoment,
  backup: BackupDifference,
  pause: () => Promise<void>,
): Promise<readonly string[]> {
  const lost: string[] = [];
  let count = 0;
  for (const { key, row } of keys.pairs({ prefix: EMPTY_BYTES, bytesMax: Infinity })) {
    if ((count += 1) % STEP.keys === 0) await pause();
    if (!isLastRun(row)) continue;
    const [name, now] = [keyText(key), Buffer.from(row.value).toString()];
    // Such times sort as text.
    if (now > (backup.lastRuns.get(name) ?? "")) lost.push(name);
  }
  return lost;
}
