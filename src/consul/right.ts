/** The resources of Consul's rules. */
export type Resource = "key" | "node" | "service" | "session" | "agent" | "event" | "operator" | "acl";
export type Level = "read" | "list" | "write";

/** A right on one name, or on all names that begin with a text. */
export interface Right {
  readonly resource: Resource;
  readonly level: Level;
  readonly name: string;
  readonly isPrefix?: boolean;
  /** The name comes from the state, not from the request: a denial must not disclose it. */
  readonly isImplied?: boolean;
}
