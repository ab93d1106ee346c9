// The JSON of the responses that the client reads.

export interface WireEntry {
  readonly key: string;
  readonly value?: string;
  readonly value_base64?: string;
  readonly modify_index: number;
  readonly create_index: number;
  readonly flags: number | string;
  readonly lock_index?: number;
  readonly session?: string;
  readonly expires?: string | null;
  readonly ttl?: string;
}

export interface WirePage {
  readonly entries?: readonly WireEntry[];
  readonly keys?: readonly string[];
  readonly next?: string;
  readonly at?: number;
}

export interface WireWrite {
  readonly modify_index: number;
}

export interface WireDeleteTree {
  readonly deleted: number;
}

export interface WireLock extends WireWrite {
  readonly lock_index: number;
}

export interface WireSession {
  readonly id: string;
}

export interface WireTransaction extends WireWrite {
  readonly results: readonly (
    | (WireEntry & { readonly op: "get" })
    | { readonly op: "set" | "delete" | "check-index" }
  )[];
}

export interface WireVersion extends Partial<WireEntry> {
  readonly modify_index: number;
  readonly kind: "set" | "delete" | "lock" | "unlock";
  readonly time: string | null;
  readonly by: string | null;
  readonly by_name?: string;
  readonly erased?: boolean;
}

export interface WireVersions {
  readonly versions: readonly WireVersion[];
  readonly more: boolean;
  readonly complete: boolean;
}

export interface WireRevert {
  readonly created: number;
  readonly changed: number;
  readonly deleted: number;
  readonly to: number;
  readonly next?: string;
  readonly skipped?: readonly { readonly key: string; readonly reason: string }[];
}

export interface WireInstance {
  readonly id: string;
  readonly address: string;
  readonly port: number;
  readonly tags: readonly string[];
  readonly meta: Readonly<Record<string, string>>;
  readonly weight: number;
  readonly status: "passing" | "warning" | "critical";
}

export interface WireService {
  readonly instances: readonly WireInstance[];
}
