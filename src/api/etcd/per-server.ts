import type { ServerContext } from "../../app/index.ts";

/** Returns a getter for what all calls of one server share. It is created at the first use, and survives a reload. */
export function perServer<Shared extends object>(
  create: (context: ServerContext) => Shared,
): (context: ServerContext) => Shared {
  const known = new WeakMap<ServerContext["replica"], Shared>();
  return (context) => {
    const shared = known.get(context.replica) ?? create(context);
    known.set(context.replica, shared);
    return shared;
  };
}
