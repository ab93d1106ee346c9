import type { X509Certificate } from "node:crypto";
import type { Socket } from "bun";
import {
  ByteWriter,
  copyBytes,
  SpareWriter,
  type Clock,
  type PortBudget,
  type Timer,
  messageOf,
} from "../base/index.ts";
import { CallerClaims, type Transfers } from "./caller-claims.ts";
import {
  FRAME_BYTES_MAX,
  FRAME_HEAD_BYTES,
  FrameParser,
  HANDSHAKE_FRAME_BYTES_MAX,
  writeFrame,
  type Frame,
  type FrameKind,
} from "./frame.ts";
import {
  rejectionIn,
  type AcceptorHandshake,
  type DialerHandshake,
  type HandshakeStep,
  type RejectReason,
} from "./handshake.ts";
import { startsHttp, startsTls } from "./first-bytes.ts";
import type { Introduction } from "./introduction.ts";

/** A peer that is silent for this long in the handshake is dropped. */
const HANDSHAKE_MS_MAX = 5_000;
/** An idle connection sends a sign of life this often, so that the other side can tell it from a dead one. */
const KEEP_ALIVE_MS = 1_000;
/** After this long a silence, the peer, its host or the link to it is gone. */
const SILENCE_MS_MAX = 5_000;
/** Bytes queued for a peer that does not read; above it replication is dropped (and sent again later). */
const QUEUE_BYTES_MAX = 32 * 1024 * 1024;

/** Shared buffer for frames that are sent at once. The socket copies the bytes that it accepts. */
const spare = new SpareWriter();

export interface ConnectionEvents {
  onReady(connection: Connection, peer: Introduction): void;
  onFrame(connection: Connection, frame: Frame): void;
  onRejected(connection: Connection, reason: RejectReason, message: string): void;
  onClosed(connection: Connection): void;
}

export interface ConnectionOptions {
  readonly remote: string;
  readonly clock: Clock;
  readonly events: ConnectionEvents;
  /** For an accepted connection. */
  readonly budget?: PortBudget | undefined;
  /** Only asked with TLS. */
  readonly isCertificateFor: (certificate: X509Certificate, peer: Introduction) => boolean;
}

/** One socket to a peer: handshake, frames in, a bounded queue of bytes out, keep-alive. */
export class Connection {
  readonly remote: string;
  readonly #clock: Clock;
  readonly #events: ConnectionEvents;
  readonly #isCertificateFor: ConnectionOptions["isCertificateFor"];
  readonly #handshake: DialerHandshake | AcceptorHandshake;
  readonly #parser = new FrameParser(HANDSHAKE_FRAME_BYTES_MAX);
  readonly #claims: CallerClaims | undefined;
  #socket: Socket<Connection> | undefined;
  #queue: Uint8Array[] = [];
  #queuedBytes = 0;
  /** What has left the queue, and what was received while it was empty. */
  #movedBytes = 0;
  #peer: Introduction | undefined;
  /** The certificate that the other side proved; undefined: without TLS. */
  #certificate: X509Certificate | undefined;
  #distrust: string | undefined;
  #isClosed = false;
  #heardAt: number;
  #saidAt: number;
  #timer: Timer;

  constructor(handshake: DialerHandshake | AcceptorHandshake, options: ConnectionOptions) {
    this.#handshake = handshake;
    this.#isCertificateFor = options.isCertificateFor;
    this.remote = options.remote;
    this.#clock = options.clock;
    this.#events = options.events;
    this.#heardAt = options.clock.now();
    this.#saidAt = this.#heardAt;
    this.#timer = this.#clock.at(this.#heardAt + HANDSHAKE_MS_MAX, () => {
      if (this.#peer !== undefined) return;
      this.#claims?.onLateHandshake(HANDSHAKE_MS_MAX);
      this.#reject("timeout", "the handshake took too long", false);
    });
    this.#claims = options.budget && new CallerClaims(this, options.budget);
  }

  get peer(): Introduction | undefined {
    return this.#peer;
  }

  /** The join token that the other side proved when it dialed this node. */
  get provenToken(): string | undefined {
    return "token" in this.#handshake ? this.#handshake.token : undefined;
  }

  /** The other side's verified certificate; undefined: it has none, or there is no TLS. */
  get certificate(): X509Certificate | undefined {
    return this.#certificate;
  }

  /** Why the caller's certificate does not count. Such a caller is a client agent, and may only ask for one. */
  get distrust(): string | undefined {
    return this.#distrust;
  }

  get isReady(): boolean {
    return this.#peer !== undefined && !this.#isClosed;
  }

  /** A TCP connection was established. */
  get hasSocket(): boolean {
    return this.#socket !== undefined;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** When the last bytes came. */
  get heardAt(): number {
    return this.#heardAt;
  }

  /** The address of this machine on the way to the other side. */
  get localAddress(): string {
    return this.#socket?.localAddress.replace(/^::ffff:(?=\d+\.)/, "") ?? "";
  }

  /** The other side's IP address, also if it was dialed by name. */
  get remoteAddress(): string | undefined {
    return this.#socket?.remoteAddress;
  }

  /** Bytes that wait for the other side to read. */
  get queuedBytes(): number {
    return this.#queuedBytes;
  }

  /** The socket is there (TLS: its handshake is still to come, and may never do so). */
  onSocket(socket: Socket<Connection>): void {
    if (this.#isClosed) socket.terminate();
    else this.#socket = socket;
  }

  /** The socket is open (TLS: and its handshake is done). */
  onOpen(socket: Socket<Connection>, certificate?: X509Certificate): void {
    this.#certificate = certificate;
    this.onSocket(socket);
    if (this.#isClosed) return;
    socket.setNoDelay(true);
    if ("start" in this.#handshake) {
      const { frame, body } = this.#handshake.start();
      this.sendFrame(frame, (out) => out.raw(body));
    }
  }

  /** TLS: the caller has no certificate that we trust, which only a client agent may lack. */
  onUncertified(socket: Socket<Connection>, distrust: string): void {
    this.#distrust = distrust;
    this.onOpen(socket);
  }

  /** TLS: the other side's certificate is not one that we trust. It is told `cause`, and nothing else. */
  onDistrusted(socket: Socket<Connection>, reason: string, cause?: string): void {
    if (cause !== undefined) this.sendFrame("reject", (out) => out.text(cause));
    // The rejection must come first: ending the socket closes the connection, which then reports no more events.
    this.#reject("certificate", reason, false);
    if (cause === undefined) socket.terminate();
  }

  /** Closes the connection, and tells both sides why. */
  reject(reason: RejectReason, message: string): void {
    this.#reject(reason, message, true);
  }

  onData(chunk: Uint8Array): void {
    this.#heardAt = this.#clock.now();
    if (this.#queuedBytes === 0) this.#movedBytes += chunk.length;
    if (this.#peer === undefined && startsTls(chunk)) {
      return this.#reject("certificate", "the other side speaks TLS, and this node does not (raft.tls.enabled)", false);
    }
    if (this.#peer === undefined && startsHttp(chunk)) {
      return this.#reject("malformed", "it speaks HTTP, and this port is for peers: the API has another one", false);
    }
    try {
      for (const frame of this.#parser.push(chunk)) {
        if (this.#isClosed) return;
        if (this.#peer === undefined) this.#onHandshakeFrame(frame);
        else if (frame.kind === "reject") this.#reject("refused-by-peer", rejectionIn(frame.body), false);
        else this.#events.onFrame(this, frame);
      }
    } catch (cause) {
      this.#reject("malformed", messageOf(cause), true);
    }
    this.countQueued(0);
  }

  onDrain(): void {
    this.#flush();
    this.countQueued(0);
  }

  /** Called when the socket is closed, for any reason. */
  onClose(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#timer.cancel();
    this.#claims?.release();
    this.#queue = [];
    this.#queuedBytes = 0;
    this.#events.onClosed(this);
  }

  /**
   * False: the frame was not accepted. The queue is full, the connection is closed, or the frame is so long that the
   * other side would end the connection.
   */
  sendFrame(
    kind: FrameKind,
    writeBody: (out: ByteWriter) => void,
    { isBulk = false, bytesMax = 512 }: { readonly isBulk?: boolean; readonly bytesMax?: number } = {},
  ): boolean {
    if (this.#isClosed || this.#socket === undefined) return false;
    if (isBulk && this.#queuedBytes > QUEUE_BYTES_MAX) return false;
    this.#saidAt = this.#clock.now();
    const frameMax = bytesMax + FRAME_HEAD_BYTES + 1;
    const isFree = this.#queue.length === 0;
    const out = isFree ? spare.take(frameMax) : new ByteWriter(frameMax);
    writeFrame(out, kind, writeBody);
    const isTooLong = out.length > FRAME_HEAD_BYTES + FRAME_BYTES_MAX;
    if (isTooLong) {
      if (isFree) spare.giveBack(out);
      return false;
    }
    if (isFree) {
      this.#sendNow(this.#socket, out);
      spare.giveBack(out);
      return true;
    }
    this.#queue.push(out.view());
    this.#queuedBytes += out.length;
    return true;
  }

  /** Sends a whole frame that was made once for many connections. Nobody may change its bytes. */
  sendPrepared(frame: Uint8Array): void {
    if (this.#isClosed || this.#socket === undefined) return;
    const taken = this.#queue.length > 0 ? 0 : Math.max(0, this.#socket.write(frame));
    if (taken === frame.length || this.#isClosed) return;
    this.#queue.push(frame.subarray(taken));
    this.#queuedBytes += frame.length - taken;
  }

  close(): void {
    if (this.#isClosed) return;
    this.#socket?.end();
    this.onClose();
  }

  /** Closes without sending what the socket still holds. */
  terminate(): void {
    this.#socket?.terminate();
    this.onClose();
  }

  /** Charges the budget for a transfer that has stalled since the last call. */
  examineTransfers(): void {
    this.#claims?.examine(this.#transfers());
  }

  /** Whether the budget has room for a response of this size to a client agent. If so, `countQueued` must follow. */
  reserveQueue(bytes: number): boolean {
    return this.#isClosed || (this.#claims?.reserve(bytes) ?? true);
  }

  /** Charges the budget for the transfers of forwarded requests, of which a response has just queued so many bytes. */
  countQueued(bytes: number): void {
    const purpose = this.#peer?.purpose;
    if ((purpose === "agent" || purpose === "forward") && !this.#isClosed)
      this.#claims?.count(this.#transfers(), bytes);
  }

  #transfers(): Transfers {
    return { pendingBytes: this.#parser.pendingBytes, queuedBytes: this.#queuedBytes, movedBytes: this.#movedBytes };
  }

  /** Sends a frame. The bytes that the socket does not accept are copied into the queue. */
  #sendNow(socket: Socket<Connection>, out: ByteWriter): void {
    const taken = Math.max(0, socket.write(out.view()));
    if (taken === out.length || this.#isClosed) return;
    this.#queue.push(copyBytes(out.view(), taken));
    this.#queuedBytes += out.length - taken;
  }

  #flush(): void {
    const socket = this.#socket;
    if (socket === undefined) return;
    for (let next = this.#queue[0]; next !== undefined; next = this.#queue[0]) {
      const taken = socket.write(next);
      if (taken <= 0) return;
      this.#queuedBytes -= taken;
      this.#movedBytes += taken;
      if (taken < next.length) {
        this.#queue[0] = next.subarray(taken);
        return;
      }
      this.#queue.shift();
    }
  }

  #onHandshakeFrame(frame: Frame): void {
    const step: HandshakeStep = this.#handshake.onFrame(frame);
    if (step.kind === "reject") return this.#reject(step.reason, step.message, step.tellPeer);
    if (step.kind === "send") {
      const problem = this.#certificateProblem(step.peer);
      if (problem !== undefined) return this.#reject("certificate", problem, true);
      this.sendFrame(step.frame, (out) => out.raw(step.body));
      // The acceptor has proved itself, and its first messages may come in one chunk with its "ready".
      if (step.frame === "proof") this.#parser.allow(FRAME_BYTES_MAX);
      return;
    }
    const { send, peer } = step;
    const refusal = this.#claims?.admit(peer.purpose === "agent");
    if (refusal !== undefined) return this.#reject("limit", refusal, true);
    if (send !== undefined) this.sendFrame(send.frame, (out) => out.raw(send.body));
    this.#peer = peer;
    this.#parser.allow(FRAME_BYTES_MAX);
    this.#timer.cancel();
    // There may be thousands of machines: their server looks after all of them together.
    if (peer.purpose !== "agent") this.#watch();
    this.#events.onReady(this, peer);
  }

  #certificateProblem(peer: Introduction): string | undefined {
    if (this.#distrust !== undefined) return peer.purpose === "agent" ? undefined : this.#distrust;
    const certificate = this.#certificate;
    if (certificate === undefined || this.#isCertificateFor(certificate, peer)) return undefined;
    return `${peer.id} showed a certificate for another node (${certificate.subjectAltName ?? "without a name"})`;
  }

  #watch(): void {
    this.#timer = this.#clock.at(this.#clock.now() + KEEP_ALIVE_MS, () => {
      const now = this.#clock.now();
      if (now - this.#heardAt > SILENCE_MS_MAX) return this.terminate();
      if (now - this.#saidAt >= KEEP_ALIVE_MS) this.sendFrame("messages", () => undefined);
      this.#watch();
    });
  }

  #reject(reason: RejectReason, message: string, tellPeer: boolean): void {
    if (this.#isClosed) return;
    if (tellPeer) this.sendFrame("reject", (out) => out.text(message.slice(0, 500)));
    this.#events.onRejected(this, reason, message);
    this.close();
  }
}
