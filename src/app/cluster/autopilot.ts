import { isObject, type LogIndex } from "../../base/index.ts";
import { type SettingsResult } from "../../fsm/index.ts";
import type { ServerContext } from "../context.ts";
import { retryOnConflict } from "../retry.ts";
import { withoutIdempotency, write, type WriteCall } from "../write.ts";
import { autopilotFields, mergeAutopilot } from "./autopilot-settings.ts";

/** The names of node metadata that Consul's API was given. They are only returned. */
export interface AutopilotTags {
  readonly zone: string;
  readonly version: string;
}

interface AutopilotChange {
  readonly body: Readonly<Record<string, unknown>>;
  readonly index: LogIndex | undefined;
  /** Missing: they stay. */
  readonly tags?: AutopilotTags;
}

export function autopilotTags({ replica }: Pick<ServerContext, "replica">): AutopilotTags {
  const text = replica.fsm.settings("autopilot") ?? "";
  const stored: unknown = text === "" ? {} : JSON.parse(text);
  const { zone_tag: zone, version_tag: version } = isObject(stored) ? stored : {};
  return { zone: typeof zone === "string" ? zone : "", version: typeof version === "string" ? version : "" };
}

/**
 * Changes the given settings and keeps the others. `index`: only if they were last changed there. From now on the
 * cluster's settings count, and no longer the agents' configuration files. @throws ApiError
 */
export async function changeAutopilot(
  context: ServerContext,
  call: WriteCall,
  { body, index, tags }: AutopilotChange,
): Promise<SettingsResult> {
  const { replica, autopilot } = context;
  // Only the leader knows which settings count now.
  const terms = { ...withoutIdempotency(context, call), forwards: false };
  return retryOnConflict(async () => {
    const present = replica.fsm.settingsRow("autopilot")?.modifyIndex ?? 0;
    const { zone, version } = tags ?? autopilotTags(context);
    const fields = autopilotFields(mergeAutopilot(autopilot.settings(), body));
    const text = JSON.stringify({ ...fields, zone_tag: zone || undefined, version_tag: version || undefined });
    const command = { kind: "settings-swap", name: "autopilot", text, index: index ?? present } as const;
    const result = await write(context, call, command, terms);
    return index === undefined && result.kind === "settings-stale" ? undefined : result;
  });
}
