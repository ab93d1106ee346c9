import { existsSync } from "node:fs";
import { join } from "node:path";
import { afterEach, expect, test } from "bun:test";
import { requires } from "../../requires.ts";
import { startAgent, stopAgents, temporaryFolder } from "../agent.ts";
import { freePorts } from "../../e2e/free-ports.ts";

afterEach(stopAgents);

test.if(requires("linux", "bash"))(
  "a graceful stop serves a connection that has arrived, but is not accepted yet",
  async () => {
    const [port] = freePorts(1);
    const agent = await startAgent({ "etcd.port": port });
    const sent = join(temporaryFolder(), "sent");
    const request = String.raw`GET /version HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n`;
    const script = `exec 3<>/dev/tcp/127.0.0.1/${port}; printf '${request}' >&3; : > "$0"; cat <&3`;
    const client = Bun.spawn(["bash", "-c", script, sent], { stderr: "ignore" });
    // The agent shares this thread, so it accepts nothing meanwhile.
    for (let left = 12_000; left > 0 && !existsSync(sent); left -= 1) Bun.sleepSync(10);
    await agent.stop();
    expect(await client.stdout.text()).toStartWith("HTTP/1.1 200");
  },
);
