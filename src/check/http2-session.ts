import { connect, type ClientHttp2Session } from "node:http2";
import type { Socket } from "node:net";

/** Runs an HTTP/2 session over a connection. `origin`: such as `https://shop:8443`. @throws Error */
export async function overHttp2<Result>(
  socket: Socket,
  origin: string,
  talk: (session: ClientHttp2Session) => Promise<Result>,
): Promise<Result> {
  const session = connect(origin, { createConnection: () => socket });
  // A session error also fails its streams and pings, but with a less specific error.
  let failure: unknown;
  session.on("error", (cause: unknown) => (failure ??= cause));
  try {
    return await talk(session);
  } catch (cause) {
    throw failure ?? cause;
  } finally {
    session.destroy();
  }
}
