import { defined, workerUrl } from "../../base/index.ts";
import type { Config } from "../../config/index.ts";
import type { SnapshotName } from "../archive/layout.ts";
import { abortable } from "../store/chunks.ts";
import type { Inspector, Survey, SurveyRequest } from "./inspect.ts";

export interface InspectRequest {
  readonly settings: Config["backup"];
  readonly job: { readonly snapshot: SnapshotName } | { readonly survey: SurveyRequest };
}

export interface InspectReply {
  readonly damage?: string | undefined;
  readonly survey?: Survey;
  readonly error?: string;
}

/** Runs each inspection in a Worker of its own: on the event loop, it could cost the leader its leadership. */
export function inspectorInWorker(settings: Config["backup"]): Inspector {
  return {
    damageOf: async (snapshot, signal) => (await run({ settings, job: { snapshot } }, signal)).damage,
    survey: async (survey, signal) => defined((await run({ settings, job: { survey } }, signal)).survey, "The survey"),
  };
}

async function run(request: InspectRequest, signal: AbortSignal | undefined): Promise<InspectReply> {
  signal?.throwIfAborted();
  const worker = new Worker(workerUrl("backup/shipper/inspect.worker", import.meta.url));
  const { promise, resolve } = Promise.withResolvers<InspectReply>();
  worker.addEventListener("message", ({ data }: MessageEvent<InspectReply>) => resolve(data));
  worker.addEventListener("error", (event) => {
    event.preventDefault();
    resolve({ error: `The thread that checks the backup failed: ${event.message}` });
  });
  worker.addEventListener("close", () => resolve({ error: "The thread that checks the backup ended" }));
  try {
    worker.postMessage(request);
    const reply = await abortable(promise, signal);
    if (reply.error !== undefined) throw new Error(reply.error);
    return reply;
  } finally {
    worker.terminate();
  }
}
