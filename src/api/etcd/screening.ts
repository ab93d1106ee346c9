// What is decided about a request before its body is read.
import type { Caller, ServerContext } from "../../app/index.ts";
import type { AclNeed } from "../../fsm/index.ts";
import { Pacer } from "./pacer.ts";
import { perServer } from "./per-server.ts";

/** A check that no list of permissions can express. @throws Failure (or rejects with one) */
export type Demand = (caller: Caller, context: ServerContext) => Promise<undefined> | undefined;

/** What every call of a method needs. Without a scope: on some key, as the body names the keys. */
export type MethodNeed = AclNeed | Pick<AclNeed, "resource" | "capability"> | Demand;

export const SOME_KEYS: MethodNeed = { resource: "kv", capability: "read" };

/** Rejects a caller that may make no call of a method. @throws Failure (or rejects with one) */
export function screen(
  context: ServerContext,
  caller: Caller,
  need: MethodNeed | undefined,
): Promise<undefined> | undefined {
  if (need === undefined || caller.isOff) return undefined;
  if (typeof need === "function") return need(caller, context);
  return "scope" in need ? caller.demand([need]) : caller.demandSome(need);
}

export const pacerOf = perServer(({ clock }) => new Pacer(clock));
