import { FORMING_ADVICE } from "../../../app/index.ts";
import { shortageText, type VoterShortage } from "../voter-shortage.ts";
import type { AttentionItem, AttentionView } from "./attention-item.ts";

type Verdict = AttentionView["verdict"];

/** Adds the missing voters to the overall status and to the list of problems. */
export function withShortageItem(
  view: AttentionView,
  shortage: VoterShortage,
  labelOf: (id: string) => string,
): AttentionView {
  const item = shortageItem(shortage, labelOf);
  // The leader may have listed it, too.
  const others = view.items.filter(({ kind }) => kind !== item.kind);
  const items = [{ ...item, since: null, ends: null }, ...others].toSorted(
    (a, b) => Number(a.level === "warning") - Number(b.level === "warning"),
  );
  return { ...view, verdict: verdictWith(view.verdict, shortage), items };
}

function verdictWith(verdict: Verdict, shortage: VoterShortage): Verdict {
  if (!shortage.isForming) {
    const missing: Partial<Verdict> = { level: "warning", title: shortageText(shortage), short: "Voters missing" };
    return verdict.level === "ok" ? { ...verdict, ...missing } : verdict;
  }
  const title = "The cluster is forming and rejects writes";
  return {
    ...verdict,
    level: "critical",
    title,
    short: "Forming",
    quorum_at_risk: true,
    text: `It is ${shortageText(shortage)}.`,
  };
}

function shortageItem(shortage: VoterShortage, labelOf: (id: string) => string): Omit<AttentionItem, "stale_since"> {
  const { isForming, present, waiting } = shortage;
  const learners = waiting.map(({ id, reason }) => `${labelOf(id)} waits: ${reason}. `).join("");
  const common = { subject: {}, since: undefined };
  if (isForming) {
    const title = `The cluster is ${shortageText(shortage)}`;
    const text = `${learners}To continue, ${FORMING_ADVICE}.`;
    return { ...common, kind: "cluster_forming", level: "critical", title, text, command: null };
  }
  const [first] = waiting;
  return {
    ...common,
    kind: "voters_missing",
    level: "warning",
    title: shortageText(shortage),
    text:
      first === undefined
        ? `Add a server for each missing voter, or accept ${present} as the size of the cluster.`
        : `${learners}You can promote a learner that has caught up.`,
    command: first === undefined ? "konsul cluster accept-size" : `konsul cluster promote ${first.id}`,
  };
}
