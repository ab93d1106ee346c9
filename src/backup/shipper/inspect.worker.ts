import { messageOf } from "../../base/index.ts";
import { collectOnRequest, goBehindOtherThreads } from "../../storage/index.ts";
import { openStore } from "../store/open-store.ts";
import { inspect } from "./inspect.ts";
import type { InspectJob, InspectReply } from "./worker-inspector.ts";

// The Worker of one inspection. Its memory goes with it.
declare const self: Worker;

collectOnRequest();
goBehindOtherThreads();

self.addEventListener("message", ({ data: { settings, request } }: MessageEvent<InspectJob>) => {
  void openStore(settings)
    .then(async (store): Promise<InspectReply> => ({ inspection: await inspect(store, request) }))
    .catch((cause: unknown): InspectReply => ({ error: messageOf(cause) }))
    .then((reply) => self.postMessage(reply));
});
