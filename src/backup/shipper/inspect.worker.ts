import { messageOf } from "../../base/index.ts";
import { goBehindOtherThreads } from "../../storage/index.ts";
import { openStore } from "../store/open-store.ts";
import { inspectorOf } from "./inspect.ts";
import type { InspectReply, InspectRequest } from "./worker-inspector.ts";

// The Worker of one inspection. Its memory, such as the listing of a week of segments, goes with it.
declare const self: Worker;

goBehindOtherThreads();

self.addEventListener("message", ({ data }: MessageEvent<InspectRequest>) => {
  void inspect(data)
    .catch((cause: unknown) => ({ error: messageOf(cause) }))
    .then((reply) => self.postMessage(reply));
});

async function inspect({ settings, job }: InspectRequest): Promise<InspectReply> {
  const inspector = inspectorOf(await openStore(settings));
  return "snapshot" in job
    ? { damage: await inspector.damageOf(job.snapshot) }
    : { survey: await inspector.survey(job.survey) };
}
