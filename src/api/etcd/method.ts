import type { Effect } from "../../app/index.ts";
import type { Call } from "./call.ts";
import type { GivenOf, Message, ValueOf } from "./message.ts";
import type { MethodNeed } from "./screening.ts";

/** A unary call. */
export interface Method {
  /** Its name in gRPC, such as `KV/Range`. */
  readonly name: string;
  /** Its paths in JSON, below `/v3/`. gRPC uses the first. */
  readonly paths: readonly string[];
  readonly request: Message<unknown, unknown>;
  readonly response: Message<unknown, unknown>;
  readonly handle: (call: Call, request: unknown) => Promise<unknown>;
  /** Every call is a POST, so each must state it. */
  readonly effect: Effect;
  /** Undefined: anybody may call it. */
  readonly needs: MethodNeed | undefined;
  /** It blocks until a lock is free. */
  readonly waits?: true;
}

export function method<Q, QG, R, RG>(
  name: string,
  paths: readonly string[],
  {
    request,
    response,
    handle,
    ...options
  }: Pick<Method, "effect" | "needs" | "waits"> & {
    readonly request: Message<Q, QG>;
    readonly response: Message<R, RG>;
    readonly handle: (call: Call, request: ValueOf<Message<Q, QG>>) => Promise<GivenOf<Message<R, RG>>>;
  },
): Method {
  return {
    name,
    paths,
    request,
    response,
    ...options,
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- the request is decoded by the declaration beside it
    handle: (call, given) => handle(call, given as ValueOf<Message<Q, QG>>),
  };
}
