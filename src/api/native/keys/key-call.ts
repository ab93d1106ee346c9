import type { Schema, WriteCall } from "../../../app/index.ts";
import type { Call } from "../route.ts";
import type { NamedKey } from "./key-path.ts";

/** A request about one key. The key is validated, and is empty only in a recursive delete. */
export interface KeyCall<in Sent extends Schema = never> extends WriteCall, NamedKey, Pick<Call<Sent>, "respond"> {
  readonly startedAt: number;
}
