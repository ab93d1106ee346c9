import { codeOf, messageOf } from "../../base/index.ts";
import { collectOnRequest } from "../../storage/index.ts";
import * as steps from "./directory-files.ts";
import type { StepReply, StepRequest, Steps } from "./directory-thread.ts";

// The Worker that makes all system calls of one directory store.
declare const self: Worker;

collectOnRequest();

const STEPS: Steps = steps;

self.addEventListener("message", ({ data }: MessageEvent<StepRequest>) => self.postMessage(perform(data)));

function perform({ step, parameters }: StepRequest): StepReply {
  try {
    return { value: Reflect.apply(STEPS[step], undefined, parameters) };
  } catch (cause) {
    return { error: { code: codeOf(cause), message: messageOf(cause) } };
  }
}
