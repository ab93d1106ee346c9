import { once } from "node:events";
import { createConnection, isIP, type Socket } from "node:net";
import { connect as connectTls, type ConnectionOptions, type TLSSocket } from "node:tls";
import { connect, type ClientHttp2Session } from "node:http2";
import { ANY_ANCHOR } from "../base/index.ts";
import type { CheckDefinition } from "../fsm/index.ts";
import { dial, NotAllowed, type AgentTls, type DialOptions } from "./dial.ts";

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
 * Connects to one of the host's allowed addresses, runs `talk`, and closes the connection. The handshake and `talk` run
 * once, and have all the time that is left. A timeout closes the connection too. @throws Error
 */
export async function withConnection<Result>(
  target: ConnectionTarget,
  { definition, dialOptions }: { readonly definition: CheckDefinition; readonly dialOptions: DialOptions },
  talk: (connection: Connection) => Promise<Result>,
): Promise<Result> {
  const { signal, agentTls } = dialOptions;
  if (target.usesTls && agentTls?.isAwaited === true)
    throw new NotAllowed("this agent has no certificate from a server yet");
  const plain = await dial(target.host, dialOptions, async (host, own) => connectTo(host, target.port, own));
  let secure: TLSSocket | undefined;
  signal.addEventListener("abort", () => (secure ?? plain).destroy(new Error("no answer in time")), { once: true });
  try {
    signal.throwIfAborted();
    if (target.usesTls) {
      secure = connectTls({ socket: plain, ...tlsOptions(target, definition, agentTls) });
      await handshakeOf(secure);
    }
    return await talk({ socket: secure ?? plain, isHttp2: secure?.alpnProtocol === "h2" });
  } finally {
    secure?.destroy();
    plain.destroy();
  }
}

async function connectTo(host: string, port: number, signal: AbortSignal): Promise<Socket> {
  // An error may come while nobody listens.
  const socket = createConnection({ host, port }).on("error", () => undefined);
  // Otherwise the kernel would retry for minutes, and keep the descriptor.
  signal.addEventListener("abort", () => socket.destroy());
  await once(socket, "connect", { signal });
  return socket;
}

function tlsOptions(
  { host, protocols }: ConnectionTarget,
  { tlsServerName, skipsTlsVerify }: CheckDefinition,
  { ca, cert, key }: AgentTls = { ca: "", cert: "", key: "" },
): ConnectionOptions {
  const name = tlsServerName === "" ? host : tlsServerName;
  return {
    host: name,
    ...(isIP(name) === 0 && { servername: name }),
    ...(protocols !== undefined && { ALPNProtocols: [...protocols] }),
    ...(ca !== "" && { ca, ...ANY_ANCHOR }),
    ...(cert !== "" && { cert, key }),
    rejectUnauthorized: !skipsTlsVerify,
  };
}

async function handshakeOf(socket: TLSSocket): Promise<void> {
  await new Promise<void>((resolve, reject) => {
    socket.once("secureConnect", resolve);
    socket.on("error", reject);
    socket.once("close", () => reject(closedEarly()));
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
