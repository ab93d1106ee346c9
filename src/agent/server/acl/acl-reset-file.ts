import { join } from "node:path";
import type { ServerContext } from "../../../app/index.ts";
import { diskCall, pathExists, readCall, readInBackground, SerialTask } from "../../../disk/index.ts";

/** With this file, an operator with write access to the leader's data directory allows a new ACL bootstrap. */
export function aclResetFile(dataDir: string): ServerContext["aclReset"] {
  const file = join(dataDir, "acl-bootstrap-reset");
  const readIndex = (): number => {
    const text = pathExists(file) ? new TextDecoder().decode(readCall("readFile", file)).trim() : "";
    return /^\d{1,15}$/.test(text) ? Number(text) : 0;
  };
  // A bootstrap needs no token, so its requests must not take a thread each.
  const reads = new SerialTask(async () => readInBackground(readIndex));
  return { file, read: async () => reads.run(), clear: async () => diskCall("rm", file, { force: true }) };
}
