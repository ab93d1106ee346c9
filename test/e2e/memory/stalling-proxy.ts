import { connect, createServer, type AddressInfo, type Socket } from "node:net";
import { stopAtCleanUp } from "../agent-process.ts";

/** A TCP proxy in front of an S3 server, which can stop reading the uploads of snapshots. */
export async function startStallingProxy(endpoint: string) {
  const sockets = new Set<Socket>();
  let stalled: Socket[] | undefined;
  const server = createServer((client) => {
    const store = connect(Number(new URL(endpoint).port), "127.0.0.1");
    for (const [socket, other] of [
      [client, store],
      [store, client],
    ]) {
      sockets.add(socket);
      socket.on("error", () => undefined).on("close", () => sockets.delete(socket) && other.destroy());
    }
    store.pipe(client);
    client.on("data", (bytes: Buffer) => {
      store.write(bytes);
      if (stalled === undefined || !/^PUT \S*\/snapshots\//.test(bytes.toString("latin1", 0, 300))) return;
      client.pause();
      stalled.push(client);
    });
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  stopAtCleanUp(() => {
    server.close();
    for (const socket of sockets) socket.destroy();
  });
  return {
    endpoint: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    stall: () => void (stalled = []),
    hasStalled: () => (stalled?.length ?? 0) > 0,
    resume: () => {
      for (const client of stalled ?? []) client.resume();
      stalled = undefined;
    },
  };
}
