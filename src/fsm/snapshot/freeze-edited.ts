import { parseDetailKey } from "../acl/acl-detail.ts";
import type { Moment } from "../moment.ts";
import type { StateTables } from "../state/state-tables.ts";
import { EditedRows } from "./edited-rows.ts";
import { freezeState, type CancellableState } from "./freeze-state.ts";

export type EditDetail = (accessor: string, detail: string) => string;

/** Freezes the state with edited details of tokens, and without the tables in which a running restore has others. */
export function freezeEdited(
  { sections, acl, restore }: StateTables,
  moment: Moment,
  edit: EditDetail,
): CancellableState {
  const details = new EditedRows(acl.details, (key, row) => {
    const [kind, name] = parseDetailKey(key);
    return kind === "token" ? { json: edit(name, row.json) } : row;
  });
  const live = sections.replicated.filter((section) => section !== restore.parts && !sections.staged.includes(section));
  return freezeState(live, moment, details);
}
