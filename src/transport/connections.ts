import type { MemberKey } from "../base/index.ts";
import { Connection, type ConnectionEvents } from "./connection.ts";
import { AcceptorHandshake, DialerHandshake, type HandshakeOptions } from "./handshake.ts";
import { NONCE_BYTES, type Introduction } from "./introduction.ts";
import { isCertificateFor, type OwnCertificate, type PeerTls } from "./peer-tls.ts";
import type { HostPort } from "./host-port.ts";
import { dial, unansweredDial, type DialFailure } from "./sockets.ts";
import type { TcpTransportOptions } from "./transport-options.ts";

/** A member that is started again with TLS meanwhile is to be dialed with it soon. */
const PLAIN_MS = 5000;

export interface ConnectionsOptions extends Pick<
  TcpTransportOptions,
  "clock" | "self" | "peerKey" | "clusterVersion" | "tokens" | "tls" | "budget" | "onMisdialed"
> {
  /** The key of a pair in the membership; empty: the membership has none for it. */
  readonly publicKeyOf: (key: MemberKey) => string;
  /** Told before the connection's own events. */
  readonly onClosed: (connection: Connection) => void;
}

export interface DialTarget {
  readonly to: HostPort;
  readonly purpose: Introduction["purpose"];
  /** The member that must answer; empty: any node. */
  readonly key: MemberKey;
  /** A client agent's automatic certificate. */
  readonly own?: OwnCertificate | undefined;
}

/** Makes the connections of this node, dialed and accepted, and knows which there are. */
export class Connections {
  readonly #options: ConnectionsOptions;
  readonly #all = new Set<Connection>();
  /** Addresses that are dialed without TLS until then. */
  readonly #plainUntil = new Map<string, number>();

  constructor(options: ConnectionsOptions) {
    this.#options = options;
  }

  dial(target: DialTarget, events: ConnectionEvents, onFailure: (failure: DialFailure) => void): Connection {
    const { to, purpose, key } = target;
    const address = `${to.host}:${to.port}`;
    const tls = this.#tlsFor(address);
    let isReached = true;
    let hasResponded = false;
    const handshake = new DialerHandshake(this.#handshakeOptions(purpose, key));
    const connection = this.#connect(handshake, address, {
      ...events,
      // The handshake alone is not enough: a server without a cluster completes it, and then drops a client agent.
      onFrame: (ready, frame) => {
        if (!hasResponded) onOutcome(true);
        hasResponded = true;
        events.onFrame(ready, frame);
      },
      onClosed: (closed) => {
        if (!hasResponded) onOutcome(false);
        if (isReached && closed.peer === undefined) this.#onUnanswered(address, tls !== undefined);
        if (isReached && !closed.hasSocket) onFailure(unansweredDial(to));
        events.onClosed(closed);
      },
    });
    const onOutcome = dial(to, connection, {
      tls: tls && { ...tls, ...target.own },
      onFailure: (failure) => {
        isReached = false;
        onFailure(failure);
      },
    });
    return connection;
  }

  accept(remote: string, events: ConnectionEvents): Connection {
    return this.#connect(new AcceptorHandshake(this.#handshakeOptions("ask", "")), remote, events);
  }

  /** After a dial that failed the next one is made the other way: with TLS, or without. */
  get areBothWaysTried(): boolean {
    return this.#options.tls()?.isPlainAccepted === true;
  }

  /** Closes the connections of client agents whose join token is no longer accepted, and examines the others. */
  examineAgents(): void {
    let tokens: readonly string[] | undefined;
    for (const connection of this.#all) {
      const { peer, provenToken } = connection;
      if (peer?.purpose !== "agent") continue;
      connection.examineTransfers();
      if (provenToken === undefined) continue;
      tokens ??= this.#options.tokens("agent");
      if (tokens.length > 0 && !tokens.includes(provenToken)) connection.close();
    }
  }

  closeAll(): void {
    for (const connection of this.#all) connection.close();
  }

  #tlsFor(address: string): PeerTls | undefined {
    const isPlain = (this.#plainUntil.get(address) ?? 0) > this.#options.clock.now();
    return isPlain ? undefined : this.#options.tls();
  }

  #onUnanswered(address: string, wasSecured: boolean): void {
    if (!this.areBothWaysTried) return;
    if (wasSecured) this.#plainUntil.set(address, this.#options.clock.now() + PLAIN_MS);
    else this.#plainUntil.delete(address);
  }

  #connect(handshake: AcceptorHandshake | DialerHandshake, remote: string, events: ConnectionEvents): Connection {
    const connection = new Connection(handshake, {
      remote,
      budget: handshake instanceof AcceptorHandshake ? this.#options.budget : undefined,
      clock: this.#options.clock,
      isCertificateFor: (certificate, peer) => {
        const { isNameChecked = true, peerName = "", isAutomatic = false } = this.#options.tls() ?? {};
        const isMachine = peer.purpose === "agent" && handshake instanceof AcceptorHandshake;
        const { clusterId } = this.#options.self();
        return isCertificateFor(certificate, peer, { clusterId, isNameChecked, peerName, isMachine, isAutomatic });
      },
      events: {
        ...events,
        onClosed: (closed) => {
          this.#all.delete(closed);
          this.#options.onClosed(closed);
          events.onClosed(closed);
        },
      },
    });
    this.#all.add(connection);
    return connection;
  }

  #handshakeOptions(purpose: Introduction["purpose"], to: MemberKey): HandshakeOptions {
    const { self, tokens, clusterVersion, peerKey, publicKeyOf, onMisdialed } = this.#options;
    const nonce = crypto.getRandomValues(new Uint8Array(NONCE_BYTES));
    return {
      self: { ...self(), publicKey: peerKey.publicKey, purpose, to, nonce },
      tokens,
      areAllTokensProved: this.#options.tls()?.isAutomatic === true,
      clusterVersion: clusterVersion(),
      sign: peerKey.sign,
      publicKeyOf,
      onMisdialed,
    };
  }
}
