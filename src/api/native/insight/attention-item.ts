import type { Attention } from "../../../client/api-types.ts";

/** The part of `/cluster/attention` that comes from the leader, and to which the server that responds adds. */
export type AttentionView = Omit<Attention, "cluster" | "server" | "now" | "lineage" | "open" | "limited" | "changed">;

/** An item as the response lists it. */
export type ListedItem = Attention["items"][number];

/** A problem that needs an operator's attention. */
export interface AttentionItem {
  readonly kind: string;
  readonly level: "warning" | "critical";
  readonly subject: { readonly server?: string; readonly service?: string; readonly machine?: string };
  /** In Unix ms; undefined: unknown. */
  readonly since: number | undefined;
  readonly title: string;
  readonly text: string;
  /** A helpful command to run on a server. */
  readonly command: string | null;
  /** The state of a failing service. */
  readonly state?: NonNullable<ListedItem["state"]>;
  /** Incidents already report all of it. */
  readonly in_incident?: boolean;
  /** The failing check's output is the last result of a node that has been unreachable since then, in Unix ms. */
  readonly stale_since?: number | undefined;
}

/** Such as `a, b and 3 more`. */
export function nameList(names: readonly string[], max = 5): string {
  return `${names.slice(0, max).join(", ")}${names.length > max ? ` and ${names.length - max} more` : ""}`;
}
