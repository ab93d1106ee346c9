import type { RawValue } from "./raw-value.ts";

type Environment = Readonly<Record<string, string | undefined>>;

/**
 * Reads OpenTelemetry's standard environment variables, for settings that are otherwise unset. They are often set for
 * other programs, so all but the switches are ignored while tracing is off.
 */
export function openTelemetryVariables(
  environment: Environment,
  values: ReadonlyMap<string, RawValue>,
): ReadonlyMap<string, RawValue> {
  const found = new Map<string, RawValue>();
  const add = (key: string, raw: RawValue | undefined): void => {
    if (raw !== undefined && !values.has(key)) found.set(key, raw);
  };
  add("tracing.enabled", enabled(environment));
  const isEnabled = (values.get("tracing.enabled") ?? found.get("tracing.enabled"))?.texts[0] === "true";
  if (!isEnabled) return found;
  add("tracing.endpoint", endpoint(environment));
  add("tracing.sample_ratio", sampleRatio(environment));
  return found;
}

function read(environment: Environment, name: string): { readonly text: string; readonly source: string } | undefined {
  const text = environment[name]?.trim() ?? "";
  return text === "" ? undefined : { text, source: name };
}

function enabled(environment: Environment): RawValue | undefined {
  const disabled = read(environment, "OTEL_SDK_DISABLED");
  if (disabled?.text.toLowerCase() === "true") return { texts: ["false"], source: disabled.source };
  const exporter = read(environment, "OTEL_TRACES_EXPORTER");
  if (exporter === undefined) return undefined;
  const isOtlp = exporter.text.split(",").some((name) => name.trim() === "otlp");
  return { texts: [String(isOtlp)], source: exporter.source };
}

function endpoint(environment: Environment): RawValue | undefined {
  const traces = read(environment, "OTEL_EXPORTER_OTLP_TRACES_ENDPOINT");
  if (traces !== undefined) return { texts: [traces.text], source: traces.source };
  const base = read(environment, "OTEL_EXPORTER_OTLP_ENDPOINT");
  if (base === undefined) return undefined;
  return { texts: [`${base.text.replace(/\/$/, "")}/v1/traces`], source: base.source };
}

function sampleRatio(environment: Environment): RawValue | undefined {
  const sampler = read(environment, "OTEL_TRACES_SAMPLER");
  if (sampler === undefined) return undefined;
  const { text, source } = sampler;
  const kind = text.replace(/^parentbased_/, "");
  if (kind === "always_on") return { texts: ["1"], source };
  if (kind === "always_off") return { texts: ["0"], source };
  // Any other sampler is reported as an invalid ratio.
  const ratio = kind === "traceidratio" ? read(environment, "OTEL_TRACES_SAMPLER_ARG") : sampler;
  return ratio === undefined ? undefined : { texts: [ratio.text], source: ratio.source };
}
