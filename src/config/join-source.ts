import { ipVersion } from "./network.ts";

/** An entry of `raft.join_addresses` that stands for a changing list of addresses. */
export type JoinSource =
  | { readonly kind: "srv"; readonly name: string }
  | { readonly kind: "exec"; readonly command: string };

/** Undefined: the entry is an address. Only the configuration may be parsed with this, never a request or a peer's message. */
export function parseJoinSource(entry: string): JoinSource | undefined {
  if (entry.startsWith("exec=")) return { kind: "exec", command: entry.slice("exec=".length).trim() };
  if (entry.startsWith("srv=")) return { kind: "srv", name: entry.slice("srv=".length) };
  return /^_[\w-]+\._[\w.-]+$/.test(entry) ? { kind: "srv", name: entry } : undefined;
}

/** What is wrong with a source, as words that complete "KEY …". */
export function joinSourceError(source: JoinSource): string | undefined {
  if (source.kind === "exec") return source.command === "" ? "needs a command after exec=" : undefined;
  if (/^[\w-]+(?:\.[\w-]+)*\.?$/.test(source.name) && ipVersion(source.name) === 0) return undefined;
  return `needs a DNS name without a port after srv=: current value is "${source.name}"`;
}

/** The entry for logs. A command may contain secrets, so only its program is named. */
export function withoutArguments(entry: string): string {
  const source = parseJoinSource(entry);
  if (source?.kind !== "exec") return entry;
  const program = /^[\w./-]+(?=\s|$)/.exec(source.command)?.[0] ?? "";
  return program === source.command ? entry : `exec=${program} …`;
}
