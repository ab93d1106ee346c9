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
  /** The client sends back what it has read, so only a field with another value counts as named. */
  readonly isWhole?: boolean;
}

function storedFields({ replica }: Pick<ServerContext, "replica">): Readonly<Record<string, unknown>> {
  const text = replica.fsm.settings("autopilot") ?? "";
  const stored: unknown = text === "" ? {} : JSON.parse(text);
  return isObject(stored) ? stored : {};
}

export function autopilotTags(context: Pick<ServerContext, "replica">): AutopilotTags {
  const { zone_tag: zone, version_tag: version } = storedFields(context);
  return { zone: typeof zone === "string" ? zone : "", version: typeof version === "string" ? version : "" };
}

/**
 * Stores the named settings beside those that are stored already. The others still come from the agents' configuration
 * files. `index`: only if the stored ones were last changed there. @throws ApiError
 */
export async function changeAutopilot(
  context: ServerContext,
  call: WriteCall,
  { body, index, tags, isWhole = false }: AutopilotChange,
): Promise<SettingsResult> {
  const { replica, autopilot } = context;
  // Only the leader knows which settings count now.
  const terms = { ...withoutIdempotency(context, call), forwards: false };
  return retryOnConflict(async () => {
    const present = replica.fsm.settingsRow("autopilot")?.modifyIndex ?? 0;
    const { zone, version } = tags ?? autopilotTags(context);
    const before = autopilotFields(autopilot.settings());
    const named = Object.entries(autopilotFields(mergeAutopilot(autopilot.settings(), body))).filter(([name, value]) =>
      isWhole ? value !== before[name] : body[name] !== undefined,
    );
    const fields = { ...storedFields(context), ...Object.fromEntries(named) };
    const text = JSON.stringify({ ...fields, zone_tag: zone || undefined, version_tag: version || undefined });
    const command = { kind: "settings-swap", name: "autopilot", text, index: index ?? present } as const;
    const result = await write(context, call, command, terms);
    return index === undefined && result.kind === "settings-stale" ? undefined : result;
  });
}
