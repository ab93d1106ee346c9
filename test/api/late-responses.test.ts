// A forwarded read is a late response. Its body is sent as a stream, which no client may notice.
import { randomBytes } from "node:crypto";
import { connect } from "node:net";
import { afterEach, expect, test } from "bun:test";
import { startCluster, startMachine, stopAgents } from "./agent.ts";

afterEach(stopAgents);

/** Sends the requests on one connection, of which the last closes it. Reads only after a pause, so the socket fills. */
async function exchange(url, requests) {
  const { hostname, port } = new URL(url);
  const socket = connect(Number(port), hostname);
  socket.write(requests);
  await Bun.sleep(100);
  const received = Buffer.concat(await Array.fromAsync(socket));
  const end = received.indexOf("\r\n\r\n");
  return { head: received.subarray(0, end).toString(), body: received.subarray(end + 4) };
}

test("a large forwarded response keeps its length, type and body, also for HTTP/1.0 and HEAD", async () => {
  const { leader, peers } = await startCluster({}, 1);
  const agent = await startMachine(peers);
  for (const size of [15_000, 16_000, 100_000]) {
    const value = randomBytes(size / 2).toString("hex");
    expect((await leader.call(`PUT /v1/kv/large`, value)).status).toBe(200);
    for (const version of ["1.0", "1.1"]) {
      const rest = `/v1/kv/large?raw HTTP/${version}\r\nHost: localhost\r\nConnection: close\r\n\r\n`;
      const [direct, { head, body }] = [
        await exchange(leader.url, `GET ${rest}`),
        await exchange(agent.url, `GET ${rest}`),
      ];
      expect(head).toMatch(new RegExp(`^content-length: ${size}\\r?$`, "im"));
      expect(head).not.toMatch(/transfer-encoding/i);
      expect(/^content-type.*/im.exec(head)[0].toLowerCase()).toBe(
        /^content-type.*/im.exec(direct.head)[0].toLowerCase(),
      );
      expect(body.toString() === value).toBe(true);
      expect((await exchange(agent.url, `HEAD ${rest}`)).body).toHaveLength(0);
    }
  }
});
