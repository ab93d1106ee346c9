export interface RequestHeaders extends Pick<Headers, "get" | "has">, Iterable<[string, string]> {}

/** The parts of a `Request` that the pipeline and the handlers use. A gRPC call has a cheaper implementation. */
export interface ApiRequest extends Pick<Request, "method" | "url" | "signal" | "body" | "bodyUsed" | "bytes"> {
  readonly headers: RequestHeaders;
  /** The same as `signal.aborted`, for an implementation that creates its signal on demand. */
  readonly isAborted?: boolean;
}
