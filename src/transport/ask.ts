import type { Clock } from "../base/index.ts";
import type { CallOutcome, CallRequest, Calls } from "./calls.ts";
import type { Connection } from "./connection.ts";
import type { Connections } from "./connections.ts";
import type { Introduction } from "./introduction.ts";
import { parseHostPort } from "./host-port.ts";

export interface AskOptions {
  readonly clock: Clock;
  readonly connections: Connections;
  readonly calls: Calls;
  /** HOST:PORT. */
  readonly address: string;
  readonly request: CallRequest;
}

/** Calls the node at an address over a new connection, and closes it afterwards. Calls `done` once. */
export function ask(options: AskOptions, done: Answered): void {
  if (!options.connections.areBothWaysTried) return askOnce(options, done);
  askOnce(options, (outcome, peer) => {
    if (outcome.kind === "not-sent" && peer === undefined) askOnce(options, done);
    else done(outcome, peer);
  });
}

type Answered = (outcome: CallOutcome, peer: Introduction | undefined) => void;

function askOnce({ clock, connections, calls, address, request }: AskOptions, done: Answered): void {
  const to = parseHostPort(address);
  if (to === undefined) return done({ kind: "not-sent", reason: `"${address}" is no HOST:PORT` }, undefined);
  let isDone = false;
  let why = "the connection was closed before the handshake ended";
  let isTurnedAway = false;
  const finish = (outcome: CallOutcome, used: Connection): void => {
    if (isDone) return;
    isDone = true;
    timer.cancel();
    const { peer } = used;
    used.close();
    done(outcome, peer);
  };
  const connection = connections.dial(
    { to, purpose: "ask", key: "" },
    {
      onReady: () => calls.call(connection, request, (outcome) => finish(outcome, connection)),
      onFrame: (_, frame) => calls.onFrame(connection, frame),
      onRejected: (_, reason, message) => {
        isTurnedAway = reason !== "malformed";
        if (reason === "malformed")
          why = "the program at this address is no peer port of Konsul: the HTTP API has another one";
        else why = reason === "refused-by-peer" ? `rejected by the peer: ${message}` : message;
      },
      onClosed: () => finish({ kind: "not-sent", reason: why, isTurnedAway }, connection),
    },
    (failure) => {
      why = failure.message;
      connection.onClose();
    },
  );
  const timer = clock.at(clock.now() + request.timeoutMs, () =>
    // Without a socket, closing reports the likely cause.
    connection.hasSocket
      ? finish({ kind: "not-sent", reason: "no answer came in time" }, connection)
      : connection.close(),
  );
}
