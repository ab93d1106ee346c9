import { PROBLEMS } from "../../../app/index.ts";
import type { AttentionView } from "./attention-item.ts";

/** The problems that take a voter out of the quorum. */
const KINDS: ReadonlySet<string> = new Set([
  ...PROBLEMS.filter(({ costsVoter }) => costsVoter === true).map(({ kind }) => kind),
  "voters_missing",
]);

/** While the quorum is lost or at risk, marks its causes and lists them before all other problems. */
export function withQuorumFirst(view: AttentionView): AttentionView {
  const { verdict, items } = view;
  if (verdict.quorum_at_risk !== true) return view;
  const { causes = [], others = [] } = Object.groupBy(items, ({ kind }) => (KINDS.has(kind) ? "causes" : "others"));
  return { ...view, items: [...causes.map((item) => Object.assign({ quorum_at_risk: true }, item)), ...others] };
}
