import { computed, signal } from "@preact/signals";
import { currentAt, lastResponseAt, pollError } from "./poll.ts";

/** An ordinary election, or one slow response of the leader, leaves the data younger than this. */
const OLD_MS = 3000;

/** The mounted views that show old data as their reload failed, each with the time of that data. */
export const failedViews = signal<ReadonlyMap<object, number>>(new Map());

/**
 * The time of the oldest data on the page, by the server's clock. Undefined: all of it is current. 0: it is old, and its
 * time is unknown.
 */
export const oldDataAt = computed(() => {
  const isConfirmed = pollError.value === undefined && lastResponseAt.value - currentAt.value < OLD_MS;
  const times = [...(isConfirmed ? [] : [currentAt.value]), ...failedViews.value.values()];
  return times.length === 0 ? undefined : Math.min(...times);
});
