import type { PointInTime } from "../../../base/index.ts";
import type { ObjectStore } from "../../store/object-store.ts";
import { ArchiveError } from "../archive-error.ts";
import { readCatalog } from "../catalog.ts";
import { archiveErrorOf } from "../read-object.ts";
import { replay, type Replayed, type ReplayOptions } from "../replay.ts";

export async function restored(store: ObjectStore, options: ReplayOptions = {}): Promise<Replayed> {
  return replay(store, await readCatalog(store), options);
}

/** The error of a restore that must fail. */
export async function refusal(store: ObjectStore, options: ReplayOptions = {}): Promise<ArchiveError> {
  const result = await restored(store, options).catch(archiveErrorOf);
  if (result instanceof ArchiveError) return result;
  throw new Error(`It restored index ${result.stateIndex} of ${result.timeline}`);
}

export function atIndex(index: number): { readonly at: PointInTime } {
  return { at: { kind: "index", index } };
}

export function atTime(timeMs: number): { readonly at: PointInTime } {
  return { at: { kind: "time", timeMs } };
}
