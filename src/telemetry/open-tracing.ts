import type { Tracing, TracingOptions } from "./tracing.ts";

/** Loads the SDK on demand, so that a node without tracing starts without it. */
export async function openTracing(options: TracingOptions): Promise<Tracing> {
  return (await import("./open-telemetry.ts")).createTracing(options);
}
