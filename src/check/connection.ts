import { createConnection, isIP, type Socket } from "node:net";
import { connect as connectTls } from "node:tls";
import { connect, type ClientHttp2Session } from "node:http2";
import type { CheckDefinition } from "../fsm/index.ts";
import { dial, type DialOptions } from "./dial.ts";

export interface ConnectionTarget {
  readonly host: string;
  readonly port: number;
  readonly usesTls: boolean;
  /** The ALPN protocols to offer, in order of preference. */
  readonly protocols?: readonly string[];
}

export interface Connection {
  readonly socket: Socket;
  /** The server chose HTTP/2 in the TLS handshake. */
  readonly isHttp2: boolean;
}

/**
 * Connects to one of the host's allowed addresses, runs `talk`, and closes the connection. A timeout closes it too.
 * @throws Error
 */
export async function withConnection<Result>(
  { host, port, usesTls, protocols }: ConnectionTarget,
  { definition, dialOptions }: { readonly definition: CheckDefinition; readonly dialOptions: DialOptions },
  talk: (connection: Connection) => Promise<Result>,
): Promise<Result> {
  const { tlsServerName, skipsTlsVerify } = definition;
  const name = tlsServerName === "" ? host : tlsServerName;
  const tls = {
    ...(isIP(name) === 0 ? { servername: name } : {}),
    ...(protocols === undefined ? {} : { ALPNProtocols: [...protocols] }),
    rejectUnauthorized: !skipsTlsVerify,
  };
  return dial(host, dialOptions, async (address, signal) => {
    const secure = usesTls ? connectTls({ host: address, port, ...tls }) : undefined;
    const socket = secure ?? createConnection({ host: address, port });
    signal.addEventListener("abort", () => socket.destroy(new Error("no answer in time")), { once: true });
    try {
      await new Promise<void>((resolve, reject) => {
        socket.once(usesTls ? "secureConnect" : "connect", () => resolve());
        socket.on("error", reject);
        socket.once("close", () => reject(closedEarly()));
      });
      return await talk({ socket, isHttp2: secure?.alpnProtocol === "h2" });
    } finally {
      // Otherwise the kernel would retry for minutes, and keep the descriptor.
      socket.destroy();
    }
  });
}

export function closedEarly(): Error {
  return new Error("the connection was closed without an answer");
}

/** Runs an HTTP/2 session over a connection. `origin`: such as `https://shop:8443`. @throws Error */
export async function withHttp2Session<Result>(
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
