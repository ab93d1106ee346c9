// Each thread has a heap of its own, and collects it only when that has grown, whatever the others hold.

const CHANNEL = "konsul-collect";

/** In a Worker: lets `collectEverywhere` reach it. */
export function collectOnRequest(): void {
  const channel = new BroadcastChannel(CHANNEL);
  channel.addEventListener("message", () => Bun.gc(true));
  channel.unref();
}

/** Collects this thread's garbage, and that of the Workers once they are between two tasks. */
export function collectEverywhere(): void {
  const channel = new BroadcastChannel(CHANNEL);
  // oxlint-disable-next-line unicorn/require-post-message-target-origin -- a channel has no origin
  channel.postMessage(undefined);
  channel.close();
  Bun.gc(true);
}
