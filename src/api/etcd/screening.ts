// What is decided about a request before its body is read.
import type { Caller } from "../../app/index.ts";
import type { AclNeed } from "../../fsm/index.ts";
import { Pacer } from "./pacer.ts";
import { perServer } from "./per-server.ts";

/** What every call of a method needs. Without a scope: on some key, as the body names the keys. */
export type MethodNeed = AclNeed | Pick<AclNeed, "resource" | "capability">;

export const SOME_KEYS: MethodNeed = { resource: "kv", capability: "read" };

/** Rejects a caller that may make no call of a method. @throws Failure (or rejects with one) */
export function screen(caller: Caller, need: MethodNeed | undefined): Promise<undefined> | undefined {
  if (need === undefined || caller.isOff) return undefined;
  return "scope" in need ? caller.demand([need]) : caller.demandSome(need);
}

export const pacerOf = perServer(({ clock }) => new Pacer(clock));
