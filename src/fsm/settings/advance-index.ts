import { EMPTY_BYTES, utf8, type LogIndex } from "../../base/index.ts";
import type { StateTables } from "../state/state-tables.ts";
import { keepOffset } from "./own-settings.ts";
import type { SettingsResult } from "./settings-command.ts";
import { ETCD_COMPACTED } from "./settings-row.ts";

/** Raises the state index and etcd's revision to at least `to`. Lower revisions count as compacted. No key changes. */
export function advanceIndex(state: StateTables, logIndex: LogIndex, to: LogIndex): SettingsResult {
  const { settings, marks } = state;
  const present = logIndex + state.indexOffset;
  // A restore in progress has chosen its index already, and would lower the revision again.
  if (state.restore.parts.size > 0) return { kind: "settings-stale", modifyIndex: present };
  const index = Math.max(present, to);
  if (Number(settings.get(utf8(ETCD_COMPACTED))?.text ?? 0) >= to)
    return { kind: "settings-changed", modifyIndex: index };
  state.indexOffset = index - logIndex;
  keepOffset(settings, state.indexOffset, index);
  settings.set(utf8(ETCD_COMPACTED), { text: String(to), modifyIndex: index });
  // No key has the empty name. Its mark keeps the revision in snapshots.
  marks.onDeletion(EMPTY_BYTES, index);
  marks.onKey(index);
  // The leader converts the index of the last ACL change to a log index, which needs the offset of that time.
  state.access.changed();
  return { kind: "settings-changed", modifyIndex: index };
}
