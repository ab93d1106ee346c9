import { messageOf } from "../../base/index.ts";
import { collectOnRequest } from "../../storage/index.ts";
import { openStore } from "../store/open-store.ts";
import { findWriters, replayLatest } from "./replay-latest.ts";
import type { ReplayRequest, ReplayResponse } from "./replay-protocol.ts";

// The Worker that replays the latest backup for a new cluster, and hands it out part by part.
declare const self: Worker;

collectOnRequest();

let parts: AsyncIterator<Uint8Array, undefined> | undefined;

self.addEventListener("message", ({ data }: MessageEvent<ReplayRequest>) => {
  void handle(data)
    .catch((cause: unknown): ReplayResponse => ({ kind: "failed", message: messageOf(cause) }))
    .then((response) => self.postMessage(response));
});

async function handle(request: ReplayRequest): Promise<ReplayResponse> {
  if (request.kind === "read") return { kind: "part", bytes: (await parts?.next())?.value };
  // The store ends with this thread.
  const store = await openStore(request.settings);
  if (request.kind === "list") return { kind: "listed", writers: await findWriters(store) };
  const latest = await replayLatest(store, request.settings);
  parts = latest.backup;
  return { kind: "replayed", point: latest.point };
}
