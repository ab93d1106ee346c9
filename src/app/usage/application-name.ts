import type { Application } from "../../acl/index.ts";
import type { AclNeed } from "../../fsm/index.ts";
import { MANAGEMENT } from "../caller-token.ts";
import type { Caller } from "../caller.ts";

export type Reader = Pick<Caller, "may">;

const EVERY_SERVICE: AclNeed = { resource: "service", capability: "read", scope: { prefix: "" } };

/** The name for a reader with `cluster:read`. Without a reader, it has nothing that needs a further permission. */
export function applicationNameFor({ name, redactedName, method }: Application, reader?: Reader): string {
  if (redactedName === undefined || reader?.may(MANAGEMENT) === true) return name;
  return method === undefined && reader?.may(EVERY_SERVICE) === true ? name : redactedName;
}
