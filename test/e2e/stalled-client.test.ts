import { afterEach, expect, test } from "bun:test";
import { until } from "../until.ts";
import { cleanUp } from "./agent-process.ts";
import { startThreeNodes } from "./three-nodes.ts";

afterEach(cleanUp);

test("a client that never ends its request does not keep the others from writing while the leader stops", async () => {
  const { leader, followers } = await startThreeNodes();
  const { hostname, port } = new URL(leader.url);
  let isClosed = false;
  await Bun.connect({
    hostname,
    port: Number(port),
    socket: {
      open: (socket) => void socket.write(`PUT /kv/a HTTP/1.1\r\nHost: ${hostname}\r\nContent-Length: 10\r\n\r\nabc`),
      data: () => undefined,
      close: () => {
        isClosed = true;
      },
    },
  });
  // The leader answers this later request, so it has read the first one.
  expect((await fetch(`${leader.url}/kv/b`, { method: "PUT", body: "1" })).status).toBe(200);

  leader.child.kill("SIGTERM");
  const write = async (): Promise<boolean> => {
    const answers = followers.map(async ({ url }) => fetch(`${url}/kv/b`, { method: "PUT", body: "2" }));
    return (await Promise.allSettled(answers)).some((one) => one.status === "fulfilled" && one.value.status === 200);
  };
  await until("a write succeeds", write);

  expect(isClosed).toBe(false);
  await leader.child.exited;
}, 300_000);
