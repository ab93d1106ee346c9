import { readdirSync } from "node:fs";
import { repeat, type Clock } from "../base/index.ts";
import type { Metrics } from "./metrics.ts";

const SAMPLE_INTERVAL_MS = 20;

/**
 * CPU, memory, file descriptors and event loop delay of this process. prom-client's default collectors block the loop.
 */
export function observeProcess(metrics: Metrics, clock: Clock, startedAtMs: number): { readonly stop: () => void } {
  let longestDelayMs = 0;
  let countedCpuSeconds = 0;
  const stopSampling = repeat(clock, SAMPLE_INTERVAL_MS, (lateMs) => {
    longestDelayMs = Math.max(longestDelayMs, lateMs);
  });
  const removeCollector = metrics.onScrape(() => {
    const { user, system } = process.cpuUsage();
    const cpuSeconds = (user + system) / 1e6;
    metrics.increase("konsul_process_cpu_seconds_total", {}, Math.max(0, cpuSeconds - countedCpuSeconds));
    countedCpuSeconds = Math.max(countedCpuSeconds, cpuSeconds);
    const memory = tryRead(() => process.memoryUsage.rss());
    if (memory !== undefined) metrics.set("konsul_process_resident_memory_bytes", memory);
    metrics.set("konsul_process_start_time_seconds", startedAtMs / 1000);
    metrics.set("konsul_event_loop_delay_seconds", Math.max(0, longestDelayMs) / 1000);
    longestDelayMs = 0;
    const files = tryRead(() => readdirSync("/proc/self/fd").length);
    if (files !== undefined) metrics.set("konsul_process_open_fds", files);
  });
  return {
    stop: () => {
      stopSampling();
      removeCollector();
    },
  };
}

/** Both values come from files that not every system has, and that cannot be opened when no descriptor is left. */
function tryRead(read: () => number): number | undefined {
  try {
    return read();
  } catch {
    return undefined;
  }
}
