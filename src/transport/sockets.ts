import { codeOf, messageOf } from "../base/index.ts";
import { isIP } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import type { Socket, SocketHandler, TCPSocketListener } from "bun";
import { AddressOrder } from "./address-order.ts";
import type { Connection } from "./connection.ts";
import type { HostPort } from "./host-port.ts";
import { judgeCertificate, tlsOptions, type PeerTls } from "./peer-tls.ts";
import { resolveName } from "./resolve.ts";
import { VERIFY_CLIENTS } from "./verify-clients.ts";

/** How long a dial waits for one address of a name before it also tries the next. */
const NEXT_ADDRESS_MS = 250;

const order = new AddressOrder();

const handlers: SocketHandler<Connection> = {
  open: (socket) => socket.data.onOpen(socket),
  data: (socket, chunk) => socket.data.onData(chunk),
  drain: (socket) => socket.data.onDrain(),
  close: (socket) => socket.data.onClose(),
  // Also an exception in a handler, which leaves the socket open.
  error: (socket) => socket.data.terminate(),
  end: (socket) => {
    socket.end();
    socket.data.onClose();
  },
};

/** The other side may show no certificate because only one of the two has `auto_tls`. */
const UNCERTIFIED_HINTS = {
  dialer: { automatic: ". Either the server does not respond, or it lacks auto_tls, which this agent has", manual: "" },
  listener: { automatic: "", manual: ". Or it is a client agent with auto_tls, which this server does not have" },
};

/**
 * With TLS, a connection is open only once both certificates were looked at. With automatic ones, the listener leaves
 * a caller without a valid certificate to the connection, and the dialer tells the cause before it closes.
 */
function withTls({ isAutomatic = false }: PeerTls, side: "dialer" | "listener"): SocketHandler<Connection> {
  const hint = UNCERTIFIED_HINTS[side][isAutomatic ? "automatic" : "manual"];
  return {
    ...handlers,
    open: (socket) => socket.data.onSocket(socket),
    handshake: (socket, isComplete, cause) => {
      // The caller has given up, as on each dial that a partition has delayed. That says nothing about its certificate.
      if (side === "listener" && codeOf(cause) === "ECONNRESET") return socket.data.terminate();
      const judged = judgeCertificate(socket, cause, isComplete);
      if (judged.ok) return socket.data.onOpen(socket, judged.value);
      const message = judged.error.message + (judged.error.cause === undefined ? hint : "");
      if (!isAutomatic) socket.data.onDistrusted(socket, message);
      else if (side === "listener" && isComplete) socket.data.onUncertified(socket, message);
      else socket.data.onDistrusted(socket, message, judged.error.cause);
    },
  };
}

/** `isRefused`: no process listens at the address. Other failures say nothing about the process there. */
export type DialFailure = { readonly isRefused: boolean; readonly message: string };

type OnOutcome = (hasResponded: boolean) => void;

/** One dial, which may connect to several addresses at a time. */
interface Race {
  readonly to: HostPort;
  readonly connection: Connection;
  readonly tls: PeerTls | undefined;
  /** The address that has accepted first. */
  winner: string | undefined;
}

export interface DialOptions {
  readonly tls: PeerTls | undefined;
  readonly onFailure: (failure: DialFailure) => void;
}

/**
 * Dials; the connection gets its events. The caller tells the returned function whether an agent has responded on the
 * connection, which orders the addresses of later dials.
 */
export function dial(to: HostPort, connection: Connection, { tls, onFailure }: DialOptions): OnOutcome {
  const race: Race = { to, connection, tls, winner: undefined };
  connectTo(race).catch((cause: unknown) => {
    const isRefused = codeOf(cause) === "ECONNREFUSED";
    // The runtime has this code for a missing route too.
    const refusal = `Failed to connect to TCP port ${to.port}: nothing listens there, a firewall rejects it, or there is no route`;
    onFailure({ isRefused, message: isRefused ? refusal : messageOf(cause) });
  });
  return (hasResponded) => {
    if (race.winner !== undefined) order.note(race.winner, to.port, hasResponded);
  };
}

/** A dial that was given up before it had a TCP connection. */
export function unansweredDial({ host, port }: HostPort): DialFailure {
  const down = isIP(host) > 0 ? "or the host is down" : "the host is down, or DNS does not respond";
  return { isRefused: false, message: `no response on TCP port ${port}: a firewall drops the packets, ${down}` };
}

/**
 * Tries the addresses of the host in turn, and starts the next one early if one is slow (as in RFC 8305). The first
 * that accepts gets the connection. @throws a refusal only if every address has refused
 */
async function connectTo(race: Race): Promise<void> {
  const { to, connection } = race;
  const attempts: Promise<unknown>[] = [];
  for (const address of order.sort(await addressesOf(to.host), to.port)) {
    if (connection.isClosed || race.winner !== undefined) return;
    const attempt = connectAt(address, race).catch((cause: unknown) => cause);
    attempts.push(attempt);
    await Promise.race([attempt, sleep(NEXT_ADDRESS_MS, undefined, { ref: false })]);
    if (race.winner === undefined) order.note(address, to.port, false);
  }
  const failures = await Promise.all(attempts);
  if (connection.isClosed || race.winner !== undefined) return;
  throw failures.find((cause) => codeOf(cause) !== "ECONNREFUSED") ?? failures[0];
}

async function connectAt(address: string, race: Race): Promise<void> {
  const { to, connection, tls } = race;
  const own = tls === undefined ? handlers : withTls(tls, "dialer");
  // A socket that comes second is closed at once, and the connection must not hear of it.
  const isWinner = (): boolean => race.winner === address;
  const socket: SocketHandler<Connection> = {
    ...own,
    open: (opened) => {
      race.winner ??= address;
      return isWinner() ? own.open?.(opened) : opened.terminate();
    },
    handshake: (...event) => (isWinner() ? own.handshake?.(...event) : undefined),
    close: () => (isWinner() ? connection.onClose() : undefined),
    // The promise rejects as well as calling this.
    connectError: () => undefined,
  };
  // Judged in the handshake: the library alone would insist on the dialed host.
  const secured = tls && { tls: { ...tlsOptions(tls), serverName: to.host, rejectUnauthorized: false } };
  await Bun.connect({ hostname: address, port: to.port, data: connection, socket, ...secured });
}

/** Resolves the name for each connection, because `Bun.connect` would keep an old address for half a minute. */
async function addressesOf(host: string): Promise<readonly string[]> {
  if (isIP(host) > 0) return [host];
  return resolveName(host);
}

/** Makes the connection of a new socket. */
export type Accept = (remote: string) => Connection;

export interface PeerListener {
  readonly port: number;
  /** Stops listening. `isAtOnce`: also closes the accepted connections. */
  stop(isAtOnce: boolean): void;
}

/** @throws when the address is taken or not ours */
export function listen(at: HostPort, tls: PeerTls | undefined, accept: Accept): TCPSocketListener<Connection> {
  const base = tls === undefined ? handlers : withTls(tls, "listener");
  const socket = {
    ...base,
    open: (opened: Socket<Connection>) => {
      opened.data = accept(opened.remoteAddress ?? "a caller that has closed it");
      if (tls === undefined) opened.data.onOpen(opened);
      else opened.data.onSocket(opened);
    },
  };
  if (tls === undefined) return Bun.listen<Connection>({ hostname: at.host, port: at.port, socket });
  const secured = { ...tlsOptions(tls), ...VERIFY_CLIENTS, rejectUnauthorized: tls.isAutomatic !== true };
  return Bun.listen<Connection>({ hostname: at.host, port: at.port, tls: secured, socket });
}
