/** Names that are listed of each kind. The rest is only counted. */
const NAMES_MAX = 100;

export type LeftOutKind =
  /** Their holders cannot renew them in a restored cluster. */
  | "sessions"
  /** Keys that are restored without their lock. */
  | "locks"
  /** Keys that their session deletes when it ends. */
  | "session_keys"
  /** Always empty, but a documented field of the response. */
  | "expiring_keys";

/** What a backup holds and a restore does not bring back, in the form of the API's response. */
export type LeftOut = Record<LeftOutKind, { count: number; readonly names: string[] }>;

export function nothingLeftOut(): LeftOut {
  return {
    sessions: { count: 0, names: [] },
    locks: { count: 0, names: [] },
    session_keys: { count: 0, names: [] },
    expiring_keys: { count: 0, names: [] },
  };
}

export function leaveOut(leftOut: LeftOut, kind: LeftOutKind, name: string): void {
  const list = leftOut[kind];
  list.count += 1;
  if (list.names.length < NAMES_MAX) list.names.push(name);
}
