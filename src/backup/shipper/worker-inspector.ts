import { workerUrl } from "../../base/index.ts";
import type { Config } from "../../config/index.ts";
import { abortable } from "../store/chunks.ts";
import { StoreWorkers } from "../store/worker/store-workers.ts";
import type { Inspection, Inspector, InspectRequest } from "./inspect.ts";

export interface InspectJob {
  readonly settings: Config["backup"];
  readonly request: InspectRequest;
}

export type InspectReply = { readonly inspection: Inspection } | { readonly error: string };

/** Runs each inspection in a Worker of its own: on the event loop, it could cost the leader its leadership. */
export function inspectorInWorker(settings: Config["backup"]): Inspector {
  const url = workerUrl("backup/shipper/inspect.worker", import.meta.url);
  const workers = new StoreWorkers<InspectJob, InspectReply>(url, "the backup's check");
  return async (request, signal) => {
    const thread = await workers.start(signal);
    try {
      const reply = await abortable(thread.call({ settings, request }), signal);
      if (!reply.ok) throw new Error(reply.error);
      if ("error" in reply.value) throw new Error(reply.value.error);
      return reply.value.inspection;
    } finally {
      workers.end(thread);
    }
  };
}
