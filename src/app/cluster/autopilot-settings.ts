import type { AutopilotSettings } from "../../cluster/index.ts";
import { durationOf, formatDuration } from "../duration.ts";
import { badRequest } from "../errors.ts";
import { duration, flag, integer, object, type Schema } from "../schema.ts";

type Body = Readonly<Record<string, unknown>>;

/** One of autopilot's settings as a field of a body. A field of text is a duration. */
interface Field {
  readonly name: string;
  readonly setting: keyof AutopilotSettings;
  readonly schema: Schema;
  readonly msMin?: number;
}

/** In the order in which responses and the log have them. */
const FIELDS: readonly Field[] = [
  {
    name: "cleanup_dead_servers",
    setting: "cleanupDeadServers",
    schema: flag("removes dead servers"),
  },
  {
    name: "last_contact_threshold",
    setting: "lastContactThresholdMs",
    schema: duration("500ms", "a server that was silent for longer is not healthy; at least 100ms"),
    msMin: 100,
  },
  {
    name: "max_trailing_logs",
    setting: "trailingLogsMax",
    schema: integer(1000, { description: "a server that is more entries behind is not healthy" }),
  },
  {
    name: "min_quorum",
    setting: "minQuorum",
    schema: integer(3, { description: "this many voters and standbys stay when dead servers are removed" }),
  },
  {
    name: "dead_server_after",
    setting: "deadServerAfterMs",
    schema: duration("10m", "a server that was silent for this long counts as dead; at least 1s"),
    msMin: 1000,
  },
  {
    name: "server_stabilization_time",
    setting: "stabilizationMs",
    schema: duration("10s", "a server must be healthy for this long before it votes"),
  },
  { name: "redundancy_zones", setting: "hasRedundancyZones", schema: flag("one voter in each zone") },
  {
    name: "upgrade_migration",
    setting: "hasUpgradeMigration",
    schema: flag("servers of a newer release replace the voters together"),
  },
];

export const AUTOPILOT_BODY = object(Object.fromEntries(FIELDS.map(({ name, schema }) => [name, schema])));

/** The settings as a body has them, and as the log keeps them. */
export function autopilotFields(settings: AutopilotSettings): Body {
  return Object.fromEntries(
    FIELDS.map(({ name, setting, schema }) => {
      const value = settings[setting];
      return [name, schema.type === "string" ? formatDuration(Number(value)) : value];
    }),
  );
}

/** The settings, changed by the fields of a body or of a log entry. @throws ApiError that names the field */
export function mergeAutopilot(settings: AutopilotSettings, body: Body): AutopilotSettings {
  const given = FIELDS.filter(({ name }) => body[name] !== undefined);
  return { ...settings, ...Object.fromEntries(given.map((field) => [field.setting, read(field, body[field.name])])) };
}

function read({ name, schema, msMin = 0 }: Field, value: unknown): boolean | number {
  if (schema.type === "boolean") {
    if (typeof value === "boolean") return value;
    throw badRequest(name, `must be true or false: it is ${JSON.stringify(value)}`);
  }
  if (schema.type === "integer") {
    if (typeof value === "number" && Number.isSafeInteger(value) && value >= 0) return value;
    throw badRequest(name, `must be a whole number from 0: it is ${JSON.stringify(value)}`);
  }
  const ms = durationOf(name, value) ?? 0;
  if (ms >= msMin) return ms;
  throw badRequest(name, `must be at least ${msMin} ms: it is ${formatDuration(ms)}`);
}
