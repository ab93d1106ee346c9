import { readdirSync } from "node:fs";
import { repeat, type Clock } from "../base/index.ts";
import type { Metrics } from "./metrics.ts";

/** A sample misses up to one interval of a delay. Frequent samples would be most of an idle process's CPU time. */
const SAMPLE_INTERVAL_MS = { busy: 20, idle: 100 } as const;
/** The share of a core from which the process counts as busy. */
const BUSY_SHARE = 0.1;
const LOAD_INTERVAL_MS = 500;

/**
 * CPU, memory, file descriptors and event loop delay of this process. The library's default collectors block the loop.
 */
export function observeProcess(metrics: Metrics, clock: Clock, startedAtMs: number): { readonly stop: () => void } {
  let longestDelayMs = 0;
  let countedCpuSeconds = 0;
  const stopSampling = repeat(clock, sampleInterval(clock), (lateMs) => {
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

function sampleInterval(clock: Clock): () => number {
  let last = { at: clock.now(), usedMs: 0, isBusy: true };
  return () => {
    const at = clock.now();
    if (at - last.at >= LOAD_INTERVAL_MS) {
      const { user, system } = process.cpuUsage();
      const usedMs = (user + system) / 1000;
      last = { at, usedMs, isBusy: usedMs - last.usedMs > BUSY_SHARE * (at - last.at) };
    }
    return last.isBusy ? SAMPLE_INTERVAL_MS.busy : SAMPLE_INTERVAL_MS.idle;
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
