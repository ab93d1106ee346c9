import { existsSync } from "node:fs";
import { join } from "node:path";
import { afterEach, expect, test } from "bun:test";
import { until } from "../until.ts";
import { cleanUp, konsul, SHORT_TIMEOUTS, temporaryFolder } from "./agent-process.ts";
import { startThreeNodes } from "./three-nodes.ts";

afterEach(cleanUp);

test("konsul lock keeps its lock when the leader's machine falls silent", async () => {
  const { leader, followers } = await startThreeNodes(SHORT_TIMEOUTS);
  const file = join(temporaryFolder(), "started");
  const command = ["lock", "k", "--ttl", "6s", "--", "sh", "-c", `touch ${file}; exec sleep 9`];
  const running = konsul(command, { url: followers[0].url });
  await until("the command has created its file", () => existsSync(file));
  // Just before a renewal, which the follower still sends to the stopped leader: the connection is accepted, and no
  // answer comes.
  await Bun.sleep(1500);
  leader.child.kill("SIGSTOP");
  expect(await running).toEqual({ code: 0, out: "", problems: "" });
});
