import type { Context, RequestContext } from "../../app/index.ts";

/** The route of one method of one path, in any API. */
export interface Endpoint {
  /** Asks whether the caller may do this, and does it. @throws Failure for every other outcome */
  readonly answer: (deps: Context, asked: RequestContext) => Response | Promise<Response>;
  /** The log has each of these with its actor and outcome. */
  readonly isOperatorAction?: boolean;
  /** Answers `OPTIONS` like `GET`, for load balancers that ask this way. */
  readonly takesOptions?: true | undefined;
  /** By its nature it may take minutes: its answers are never logged as slow. */
  readonly takesLong?: true | undefined;
  /** Machines poll it: it is traced only if the client sends a trace. */
  readonly isPolled?: true | undefined;
}

export type Method = "GET" | "PUT" | "POST" | "DELETE";
