/** The share of the peak that remains after each faster write. */
const PEAK_DECAY = 0.9;
/** The weight of the newest response in the average. */
const RESPONSE_WEIGHT = 0.25;

/** How long the leader waits for one follower. The times include the network and both event loops. */
export class Latency {
  /** The time from sending entries until the follower had them on disk. */
  lastStoreMs = 0;
  /** The longest of the recent such times. */
  peakStoreMs = 0;
  /** The average time until a round is answered, which needs no disk. */
  responseMs = 0;

  onStored(ms: number): void {
    this.lastStoreMs = ms;
    this.peakStoreMs = Math.max(ms, PEAK_DECAY * this.peakStoreMs);
  }

  onResponse(ms: number): void {
    this.responseMs += RESPONSE_WEIGHT * (ms - this.responseMs);
  }
}
