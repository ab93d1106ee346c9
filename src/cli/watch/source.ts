import { unreachable } from "../../base/index.ts";
import { withQuery } from "../../client/index.ts";

/** A part of a cluster's data that can be watched. Without `datacenter`, it is the client's. */
export type Source = Part & { readonly datacenter?: string | undefined };

type Part =
  | { readonly kind: "key"; readonly key: string }
  | { readonly kind: "prefix"; readonly prefix: string }
  | { readonly kind: "service"; readonly name: string; readonly isPassing: boolean }
  | { readonly kind: "services" }
  /** Keys with their metadata. */
  | { readonly kind: "pairs"; readonly prefix: string }
  /** A list of Consul's API, which also shows nodes: path and query below `/v1/`. */
  | { readonly kind: "catalog"; readonly path: string }
  /** It exists while its datacenter is reachable and has a leader. */
  | { readonly kind: "leader" }
  /** On this machine. */
  | { readonly kind: "file"; readonly path: string };

/** The content of a source at one point in time. */
export interface State {
  /** A key may be missing. */
  readonly exists: boolean;
  /** The value of a key, the lines of an export, JSON, or a file: the same text that other commands print. */
  readonly bytes: Uint8Array;
}

export type RemoteSource = Exclude<Source, { readonly kind: "file" | "leader" }>;

/** Its name in messages. */
export function nameOf(source: Source): string {
  switch (source.kind) {
    case "key":
      return `key ${source.key}`;
    case "prefix":
    case "pairs":
      return `prefix ${source.prefix}`;
    case "catalog":
      return source.path;
    case "file":
      return `file ${source.path}`;
    case "service":
      return `service ${source.name}`;
    case "services":
    case "leader":
      return source.kind;
    default:
      return unreachable(source);
  }
}

/** What to request from the agent. */
export function pathOf(source: Exclude<RemoteSource, { readonly prefix: string }>): string {
  switch (source.kind) {
    case "key":
      return withQuery("/kv", { key: source.key, raw: true });
    case "catalog":
      return `/v1/${source.path}`;
    case "service":
      return withQuery(`/services/${encodeURIComponent(source.name)}`, { passing: source.isPassing });
    case "services":
      return "/services/";
    default:
      return unreachable(source);
  }
}
