import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { gunzipSync } from "node:zlib";
import { requires } from "../requires.ts";

/** A recorded data folder. `host`: it is a cluster of three, whose addresses end in the numbers after this one. */
export interface OldFolder {
  readonly name: string;
  readonly hasAcl?: boolean;
  readonly host?: number;
  /** It is one server, and a client agent at the next address. */
  readonly hasClientAgent?: true;
  /** How its node names begin, if not with `name`. */
  readonly node?: string;
  /** The test file that has its addresses for another recording, and so must open it. */
  readonly addressesOf?: "secure";
}

export interface Release {
  readonly version: string;
  /** Also the name of the folder with its recordings. */
  readonly commit: string;
  /** The name of single nodes, which stands in recorded answers. */
  readonly node: string;
  readonly hasConsulApi: boolean;
  /** From 0.3.0 on, servers have a history, etcd's API and client agents. The history expires a year after this day. */
  readonly recordedOn?: string;
  readonly folders: readonly OldFolder[];
  /** From 0.5.0 to 1.0.0, except for 0.10.0, there is a cluster from `konsul init`, whose addresses end in the numbers after this one. */
  readonly secureHost?: number;
}

export const RELEASES: readonly Release[] = [
  {
    version: "0.1.0",
    commit: "f805d76",
    node: "vm",
    hasConsulApi: false,
    folders: [
      { name: "one-clean", hasAcl: true },
      { name: "one-killed" },
      { name: "three-clean", host: 10 },
      { name: "three-killed", hasAcl: true, host: 20 },
    ],
  },
  {
    version: "0.2.0",
    commit: "900e361",
    node: "promise-1",
    hasConsulApi: true,
    folders: [
      { name: "one-clean", hasAcl: true },
      { name: "one-killed" },
      { name: "one-raised", hasAcl: true },
      { name: "one-waiting" },
      { name: "three-clean", host: 30 },
      { name: "three-killed", hasAcl: true, host: 40 },
    ],
  },
  {
    version: "0.3.0",
    commit: "49935f7",
    node: "promise-1",
    hasConsulApi: true,
    recordedOn: "2026-12-25",
    folders: [
      { name: "one-clean", hasAcl: true },
      { name: "one-killed" },
      { name: "one-raised", hasAcl: true },
      { name: "one-waiting", hasAcl: true, node: "one-clean" },
      { name: "three-clean", host: 50 },
      { name: "three-killed", hasAcl: true, host: 60 },
      { name: "with-machine", hasAcl: true, host: 70, hasClientAgent: true },
    ],
  },
  {
    version: "0.4.0",
    commit: "c2178c0",
    node: "promise-1",
    hasConsulApi: true,
    recordedOn: "2026-12-27",
    folders: [
      { name: "one-clean", hasAcl: true },
      { name: "one-killed" },
      { name: "one-restored" },
      { name: "one-raised", hasAcl: true },
      { name: "one-waiting", hasAcl: true, node: "one-clean" },
      { name: "three-clean", host: 80 },
      { name: "three-killed", hasAcl: true, host: 90 },
      { name: "with-machine", hasAcl: true, host: 100, hasClientAgent: true },
    ],
  },
  {
    version: "0.5.0",
    commit: "ac13e47",
    node: "promise-1",
    hasConsulApi: true,
    recordedOn: "2026-12-29",
    folders: [
      { name: "one-clean", hasAcl: true },
      { name: "one-killed" },
      { name: "one-restored" },
      { name: "one-raised", hasAcl: true },
      { name: "one-waiting", hasAcl: true, node: "one-clean" },
      { name: "three-clean", host: 110 },
      { name: "three-killed", hasAcl: true, host: 120 },
      { name: "with-machine", hasAcl: true, host: 130, hasClientAgent: true },
    ],
    secureHost: 140,
  },
  {
    version: "0.6.0",
    commit: "3df04641",
    node: "promise-1",
    hasConsulApi: true,
    recordedOn: "2026-12-30",
    folders: [
      { name: "one-clean", hasAcl: true },
      { name: "one-killed" },
      { name: "one-restored" },
      { name: "one-raised", hasAcl: true },
      { name: "one-waiting", hasAcl: true, node: "one-clean" },
      { name: "three-clean", host: 160 },
      { name: "three-killed", hasAcl: true, host: 170 },
      { name: "with-machine", hasAcl: true, host: 180, hasClientAgent: true },
    ],
    secureHost: 190,
  },
  {
    version: "0.7.0",
    commit: "6b7c3706",
    node: "promise-1",
    hasConsulApi: true,
    recordedOn: "2026-12-31",
    folders: [
      { name: "one-clean", hasAcl: true },
      { name: "one-killed" },
      { name: "one-restored" },
      { name: "one-raised", hasAcl: true },
      { name: "one-waiting", hasAcl: true, node: "one-clean" },
      { name: "three-clean", host: 200 },
      { name: "with-machine", hasAcl: true, host: 204, hasClientAgent: true },
    ],
    secureHost: 210,
  },
  {
    version: "0.8.0",
    commit: "deda112a",
    node: "promise-1",
    hasConsulApi: true,
    recordedOn: "2027-01-01",
    folders: [
      { name: "one-clean", hasAcl: true },
      { name: "one-killed" },
      { name: "one-restored" },
      { name: "one-dropped" },
      { name: "one-raised", hasAcl: true },
      { name: "one-waiting", hasAcl: true, node: "one-clean" },
      { name: "three-clean", host: 220 },
      { name: "with-machine", hasAcl: true, host: 224, hasClientAgent: true },
    ],
    secureHost: 230,
  },
  {
    version: "0.9.0",
    commit: "d68469a0",
    node: "promise-1",
    hasConsulApi: true,
    recordedOn: "2027-01-02",
    folders: [
      { name: "one-clean", hasAcl: true },
      { name: "one-killed" },
      { name: "one-raised", hasAcl: true },
      { name: "three-clean", host: 240 },
      { name: "with-machine", hasAcl: true, host: 244, hasClientAgent: true },
    ],
    secureHost: 247,
  },
  {
    version: "0.10.0",
    commit: "3ab48fe1",
    node: "promise-1",
    hasConsulApi: true,
    recordedOn: "2027-01-03",
    folders: [
      { name: "one-clean", hasAcl: true },
      { name: "one-killed" },
      { name: "one-raised", hasAcl: true },
      { name: "three-clean", host: 164 },
      { name: "with-machine", hasAcl: true, host: 174, hasClientAgent: true },
    ],
  },
  {
    version: "0.11.0",
    commit: "e3f5a031",
    node: "promise-1",
    hasConsulApi: true,
    recordedOn: "2027-01-04",
    folders: [
      { name: "one-clean", hasAcl: true },
      { name: "one-killed" },
      { name: "one-raised", hasAcl: true },
      { name: "three-clean", host: 184 },
      { name: "with-machine", hasAcl: true, host: 197, hasClientAgent: true },
    ],
    secureHost: 102,
  },
  {
    version: "1.0.0",
    commit: "125db690",
    node: "promise-1",
    hasConsulApi: true,
    recordedOn: "2027-01-04",
    folders: [
      { name: "one-clean", hasAcl: true },
      { name: "one-killed" },
      { name: "one-raised", hasAcl: true },
      { name: "three-clean", host: 14 },
      { name: "with-machine", hasAcl: true, host: 24, hasClientAgent: true },
    ],
    secureHost: 33,
  },
  {
    version: "2.0.0",
    commit: "1a9b56b1",
    node: "promise-1",
    hasConsulApi: true,
    recordedOn: "2027-01-05",
    folders: [
      { name: "one-clean", hasAcl: true },
      { name: "one-raised", hasAcl: true },
      { name: "three-clean", host: 44 },
      { name: "with-machine", hasAcl: true, host: 54, hasClientAgent: true },
    ],
  },
  {
    version: "2.1.0",
    commit: "c26c402a",
    node: "promise-1",
    hasConsulApi: true,
    recordedOn: "2027-01-08",
    folders: [
      { name: "one-clean", hasAcl: true },
      { name: "one-raised", hasAcl: true },
      { name: "three-clean", host: 84 },
      { name: "with-machine", hasAcl: true, host: 94, hasClientAgent: true },
    ],
  },
  {
    version: "2.2.0",
    commit: "37cbda19",
    node: "promise-1",
    hasConsulApi: true,
    recordedOn: "2027-01-10",
    folders: [
      { name: "one-clean", hasAcl: true },
      { name: "one-raised", hasAcl: true },
      { name: "three-clean", host: 104, addressesOf: "secure" },
    ],
  },
];

export function isAtLeast({ version }: Release, first: string) {
  return Bun.semver.order(version, first) >= 0;
}

/** `history.keep` is at most a year. */
export function hasHistory(release: Release) {
  return release.recordedOn !== undefined && isYoungerThan(release, 360, "its history");
}

/** From 0.4.0 on, a client agent stores the time of each heartbeat, and the recorded TTLs are one day. */
export function hasTtlResults(release: Release) {
  return !isAtLeast(release, "0.4.0") || isYoungerThan(release, 1, "the results of a client agent's TTL checks");
}

const verdicts = new Map<string, boolean>();

/** Decides once for a run, and prints a SKIP line if the recording is too old. */
function isYoungerThan({ version, recordedOn }: Release, days: number, what: string) {
  const requirement = `a recording of ${version} younger than ${days}d to compare ${what}`;
  if (!verdicts.has(requirement))
    verdicts.set(requirement, requires([requirement, Date.now() - Date.parse(recordedOn) < days * 86_400_000]));
  return verdicts.get(requirement);
}

export function recordedPath({ commit }: Release, name = "") {
  return join(import.meta.dir, commit, name);
}

/** The content of a JSON file, which may be packed as `NAME.gz`. */
export function recorded(release: Release, name: string) {
  const path = recordedPath(release, name);
  const bytes = existsSync(`${path}.gz`) ? gunzipSync(readFileSync(`${path}.gz`)) : readFileSync(path);
  return JSON.parse(bytes.toString());
}

/** From 0.5.0 on: a provider's public key, and JWTs that it signed. */
export function jwtsOf(release: Release) {
  return isAtLeast(release, "0.5.0") ? recorded(release, "jwts.json") : {};
}
