// Preloaded into an agent, and into each of its Workers. On SIGWINCH, every thread adds a line to the file `HEAP_REPORT`.
import { appendFileSync } from "node:fs";
import { basename } from "node:path";
import { threadId } from "node:worker_threads";
import { heapByOwner, trackCollections } from "./heap-owners.ts";

trackCollections();

const channel = new BroadcastChannel("heap");
channel.addEventListener("message", report);
channel.unref();
if (Bun.isMainThread)
  process.on("SIGWINCH", () => {
    report();
    // oxlint-disable-next-line unicorn/require-post-message-target-origin
    channel.postMessage("");
  });

globalThis.Worker = class extends Worker {
  constructor(url: string | URL, options?: WorkerOptions) {
    super(url, { ...options, preload: [import.meta.path] });
  }
};

function report(): void {
  const thread = Bun.isMainThread ? "main" : `${basename(Bun.main).split(".")[0]} ${threadId}`;
  appendFileSync(process.env["HEAP_REPORT"], `${JSON.stringify([thread, [...heapByOwner()]])}\n`);
}
