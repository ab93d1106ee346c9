import { readFileSync } from "node:fs";
import { join } from "node:path";

/** A recorded data folder. `host`: it is a cluster of three, whose addresses end in the numbers after this one. */
export interface OldFolder {
  readonly name: string;
  readonly hasAcl?: boolean;
  readonly host?: number;
}

export interface Release {
  readonly version: string;
  /** Also the name of the folder with its recordings. */
  readonly commit: string;
  /** The name of single nodes, which stands in recorded answers. */
  readonly node: string;
  readonly hasConsulApi: boolean;
  readonly folders: readonly OldFolder[];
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
];

export function recordedPath({ commit }: Release, name = "") {
  return join(import.meta.dir, commit, name);
}

export function recorded(release: Release, name: string) {
  return JSON.parse(readFileSync(recordedPath(release, name), "utf8"));
}
