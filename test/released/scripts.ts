// A script is the rows of one group. Several releases have recorded the same one, and it is replayed only once.
import { existsSync } from "node:fs";
import { recorded, recordedPath, RELEASES, type Release } from "./releases.ts";

const KINDS = ["requests", "dns", "commands"];
/** Names data that a release wrote itself. */
const OWN_DATA =
  /leader>|follower>|"at":"(?:leader|follower)"|offline|backup\.konsul|archive\.tgz|export\.jsonl|consul\.json/;
/** The release's backups are restored after the first two. `locks` leaves a session, which `new commands` backs up. */
const OWN_GROUPS = new Set(["access", "access commands", "locks"]);

export interface Step {
  readonly kind: string;
  readonly row: any;
  /** The answer of each release that recorded it. */
  readonly expected: { readonly release: Release; readonly was: any }[];
}

export interface Script {
  readonly group: string;
  /** The newest release that recorded it, whose files and agents it uses. */
  readonly release: Release;
  /** It reads or restores data that its release wrote. */
  readonly isOwn: boolean;
  readonly steps: readonly Step[];
}

export function mergedScripts(): readonly Script[] {
  const scripts = new Map<string, Script>();
  for (const release of RELEASES.toReversed()) {
    for (const [group, steps] of Map.groupBy(stepsOf(release), ({ row }) => row.group)) {
      // These fields served only the recording.
      const text = JSON.stringify(steps.map(({ row }) => ({ ...row, added: 0, only: 0, random: 0 })));
      const isOwn = OWN_DATA.test(text) || OWN_GROUPS.has(group);
      const key = `${isOwn ? release.commit : release.node} ${text}`;
      const known = scripts.get(key);
      if (known === undefined) scripts.set(key, { group, release, isOwn, steps });
      else for (const [at, { expected }] of steps.entries()) known.steps[at].expected.push(...expected);
    }
  }
  return [...scripts.values()];
}

export function stepsOf(release: Release): readonly Step[] {
  const { answers } = recorded(release, "expected.json");
  return KINDS.filter((kind) => existsSync(recordedPath(release, `${kind}.json`))).flatMap((kind) =>
    recorded(release, `${kind}.json`).map((row, at) => ({
      kind,
      row,
      expected: [{ release, was: answers[`${kind} ${at}`] }],
    })),
  );
}
