export type SpanFields = Readonly<Record<string, string | number | boolean>>;

/** An open span. An unsampled one is cheap, and propagates the sampling decision. */
export interface Span {
  readonly isRecorded: boolean;
  /** W3C Trace Context. Another process continues the trace with it. */
  readonly traceparent: string;
  /** Ends the span; later calls do nothing. `failure` marks it as failed, and must not contain secrets. */
  end(fields?: SpanFields, failure?: string): void;
}

export interface SpanStart {
  /**
   * The `traceparent` of the parent span. Undefined or malformed: a new trace begins, and sampling decides whether it
   * is recorded.
   */
  readonly parent: string | undefined;
  /** `server`: this node handles a request. `client`: it sends one. Missing: internal work. */
  readonly kind?: "server" | "client";
  readonly fields?: SpanFields;
  /** Wall clock in ms, for spans that are reported only at their end. Default: now. */
  readonly startedAt?: number;
}

/** Creates this node's spans. Callers hold it as an optional field, which is undefined while tracing is off. */
export interface Tracing {
  start(name: string, start: SpanStart): Span;
  /** Runs `work` inside of the span, with everything that it awaits. */
  within<T>(span: Span, work: () => T): T;
  /** The span around this call; undefined: none. */
  active(): Span | undefined;
  /** Sends the remaining spans. It ends after `withinMs`, so that a dead collector does not delay the stop. */
  stop(withinMs: number): Promise<void>;
}

export interface TracingOptions {
  /** URL of an OTLP/HTTP trace receiver. */
  readonly endpoint: string;
  /** Fraction of new traces that is sampled, 0 to 1. A client's sampling decision takes precedence. */
  readonly sampleRatio: number;
  readonly nodeId: string;
  readonly version: string;
  /** Spans cannot be sent. Called for every failure. */
  readonly onFailure: (reason: string) => void;
}
