import { STALE_MS } from "../../base/index.ts";
import type { ServerContext } from "../context.ts";
import type { LinkedDatacenters } from "./linked-datacenters.ts";

const TOO_OLD = { kind: "lost", reason: "it has no leader, and its state is too old for this read" } as const;

/** Makes the shared reads of linked datacenters fail above this age. They are cached, so no limit is below `STALE_MS`. */
export function withAgeLimit<Context extends Pick<ServerContext, "clock" | "datacenters">>(
  context: Context,
  ageMsMax: number,
): Context {
  const { clock, datacenters } = context;
  if (datacenters === undefined) return context;
  const limited: LinkedDatacenters = {
    ...datacenters,
    read: async (name, path) => {
      const answer = await datacenters.read(name, path);
      const isTooOld = answer.kind === "answer" && clock.now() - answer.currentAt > Math.max(ageMsMax, STALE_MS);
      return isTooOld ? TOO_OLD : answer;
    },
  };
  return { ...context, datacenters: limited };
}
