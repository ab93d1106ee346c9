import { isServer, type Context } from "./context.ts";

/** Whether this server may not have applied a recent registration yet. */
export function mayLag(context: Context): boolean {
  return isServer(context) && !context.replica.isSettledLeader();
}

/**
 * Waits for all acknowledged writes, if it can. A failure is left to the write that follows: unlike a read, that waits
 * for an election, and a follower that is behind still forwards it.
 */
export async function catchUp({ replica }: Context): Promise<void> {
  await replica.prepareRead({ isConsistent: true });
}
