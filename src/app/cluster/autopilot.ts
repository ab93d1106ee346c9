import type { LogIndex } from "../../base/index.ts";
import { commandSince, type SettingsResult } from "../../fsm/index.ts";
import type { ServerContext } from "../context.ts";
import { retryOnConflict } from "../retry.ts";
import { withoutIdempotency, write, type WriteCall } from "../write.ts";
import { autopilotFields, mergeAutopilot } from "./autopilot-settings.ts";

/**
 * Changes the given settings and keeps the others. `index`: only if they were last changed there. From now on the
 * cluster's settings count, and no longer the agents' configuration files. @throws ApiError
 */
export async function changeAutopilot(
  context: ServerContext,
  call: WriteCall,
  { body, index }: { readonly body: Readonly<Record<string, unknown>>; readonly index: LogIndex | undefined },
): Promise<SettingsResult> {
  const { replica, autopilot } = context;
  // Only the leader knows which settings count now.
  const terms = { ...withoutIdempotency(context, call), forwards: false };
  return retryOnConflict(async () => {
    const present = replica.fsm.settingsRow("autopilot")?.modifyIndex ?? 0;
    const text = JSON.stringify(autopilotFields(mergeAutopilot(autopilot.settings(), body)));
    const group = { name: "autopilot", text };
    // Servers of the first release know no condition.
    const command =
      index === undefined && replica.clusterVersion() < commandSince("settings-swap")
        ? ({ kind: "settings-set", ...group } as const)
        : ({ kind: "settings-swap", ...group, index: index ?? present } as const);
    const result = await write(context, call, command, terms);
    return index === undefined && result.kind === "settings-stale" ? undefined : result;
  });
}
