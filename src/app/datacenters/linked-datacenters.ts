/** A linked datacenter, as this server last saw it. */
export interface LinkState {
  readonly name: string;
  readonly isUp: boolean;
  /** Of the last successful poll; undefined: there was none. */
  readonly roundTripMs: number | undefined;
  /** Why it is down; empty while it is up. */
  readonly error: string;
}

export interface RemoteRequest {
  readonly method: string;
  /** With its query. */
  readonly path: string;
  /** Sent as they are, besides `FORWARDED_HEADER` and the link token. */
  readonly headers: readonly (readonly [name: string, value: string])[];
  readonly body?: Uint8Array | ReadableStream<Uint8Array> | undefined;
  readonly hasLinkToken: boolean;
  /** A read may be repeated at another address. Anything else is sent at most once. */
  readonly isRead: boolean;
  /** The longest wait for the response's headers; undefined: until the link goes down. */
  readonly timeoutMs: number | undefined;
  /** For a request that may wait: how many of these a link carries. They do not count against its other requests. */
  readonly waitingMax?: number | undefined;
  /** For the log of a rejection. */
  readonly callerAddress?: () => string;
  /** Also ends the response's body. */
  readonly signal?: AbortSignal | undefined;
}

/** `unlinked`: no link has this name. `unsent`: nothing has happened there. `lost`: the outcome is unknown. */
export interface RemoteFailure {
  readonly kind: "unlinked" | "unsent" | "lost";
  readonly reason: string;
}

export interface RemoteAnswer {
  readonly kind: "answer";
  readonly body: unknown;
  /** When the state behind it was current, by this server's clock. */
  readonly currentAt: number;
}

/** Whether a secret is valid in a linked datacenter. */
export type SecretVerdict = { readonly kind: "valid" | "invalid" } | RemoteFailure;

/** The port to other datacenters. No method rejects. */
export interface LinkedDatacenters {
  /** Nearest first. Those without a leader follow the others, and those that are down come last. */
  list(): readonly LinkState[];
  /** The body is streamed, and fails if the link goes down. A link that is down fails at once. */
  send(
    name: string,
    request: RemoteRequest,
  ): Promise<{ readonly kind: "answer"; readonly response: Response } | RemoteFailure>;
  /** Has the datacenter prove that a secret is valid there, without disclosing it. */
  verifySecret(name: string, secret: string): Promise<SecretVerdict>;
  /**
   * A GET with the link token, for DNS and failover. It is shared between callers, watched while in use, limited in size,
   * and waits at most 2 s. `body` is the untrusted JSON of a 200 or undefined after a 404, and must not be changed. Any
   * other status is a failure.
   */
  read(name: string, path: string): Promise<RemoteAnswer | RemoteFailure>;
  /** Calls back when the result of a recent `read` has changed. */
  onChange(listener: () => void): void;
}

/** In every request over a link: `NAME/CLUSTER-ID` of the datacenter that it is meant for. */
export const FORWARDED_HEADER = "x-konsul-forwarded-to";
/** In the response of any other cluster, which has done nothing. */
export const MISDIRECTED_HEADER = "x-konsul-misdirected";
/** In the response to a link that executes a prepared query: changes with the result, which `X-Consul-Index` does not. */
export const RESULT_INDEX_HEADER = "x-konsul-result-index";
