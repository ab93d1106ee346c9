import { join } from "node:path";
import { afterEach, expect, test } from "bun:test";
import { requires } from "../../requires.ts";
import { cleanUp, startAgent } from "../agent-process.ts";
import { devicePlace, type DiskPlace } from "./places.ts";

let place: DiskPlace | undefined;
afterEach(async () => {
  await cleanUp();
  place?.remove();
});

test.if(requires("loop devices"))(
  "a single server exits when its disk fails, and restarts with its acknowledged writes",
  async () => {
    place = devicePlace();
    const words = ["--data-dir", join(place.path, "data")];
    const agent = await startAgent(words);
    const put = async (key) => fetch(`${agent.url}/kv/${key}`, { method: "PUT", body: "1" });
    expect((await put("before")).status).toBe(200);
    place.cut?.();
    void put("after").catch(() => undefined);
    expect([await agent.child.exited, agent.log()]).toEqual([1, expect.stringContaining("to the disk failed")]);
    place.mountAgain?.();
    const again = await startAgent(words);
    expect((await fetch(`${again.url}/kv/before`)).status).toBe(200);
  },
);
