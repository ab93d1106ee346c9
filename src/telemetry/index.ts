export { CATALOGUE, type MetricEntry } from "./catalogue.ts";
export { createLogger, type Logger, type LogFields, type LogReader } from "./logger.ts";
export type { BoundHistogram } from "./bound-histogram.ts";
export { Metrics, type BoundCounter } from "./metrics.ts";
export { profileProcessor } from "./processor-profile.ts";
export { RecentLines } from "./recent-lines.ts";
export { observeProcess } from "./process-gauges.ts";
export { TracedEntries, type TracedEntry } from "./traced-entries.ts";
export { openTracing, type Span, type Tracing } from "./tracing.ts";
