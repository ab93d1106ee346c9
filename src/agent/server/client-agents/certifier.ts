import { format, messageOf, type Clock, type Timer } from "../../../base/index.ts";
import type { Config, Finding } from "../../../config/index.ts";
import type { KonsulFsm } from "../../../fsm/index.ts";
import { issueForMachine, machineNameIn, readPublicKey, type Authority } from "../../../pki/index.ts";
import { machineId, type AgentEvents, type Connection, type Introduction } from "../../../transport/index.ts";
import {
  certificateRequestFormat,
  certificateResponseFormat,
  type CertificateRequest,
  type CertificateResponse,
} from "../../protocol/certificate-messages.ts";

/** How long an agent without a certificate has to ask for one. */
const ENROLMENT_MS_MAX = 10_000;
/** The lifetime of a certificate for a machine that has no node, and which no removal can therefore revoke. */
const UNLISTED_MS_MAX = 60_000;
const NAMES_MAX = 20;
const NO_TOKEN = "this server issues no certificates without a join token (agents.join_tokens)";

export interface CertifierOptions {
  readonly clock: Clock;
  readonly config: Pick<Config, "autoTls">;
  readonly registry: () => Pick<KonsulFsm["registry"], "node">;
  readonly authority: () => Authority;
  /** The client agents' join tokens, the current one first. */
  readonly tokens: () => readonly string[];
}

interface Caller {
  readonly peer: Introduction;
  /** It has a valid certificate, or needs none. Any other caller never reaches the hub. */
  readonly isAdmitted: boolean;
  isSigning: boolean;
  /** Undefined: it has its own certificate, and does not say. */
  authorities?: readonly string[];
  /** Closes a connection that was not admitted. */
  readonly deadline: Timer | undefined;
}

/** Stands before the hub: issues certificates to client agents, and passes on only those that have a valid one. */
export class Certifier implements AgentEvents {
  readonly #options: CertifierOptions;
  readonly #hub: AgentEvents;
  readonly #callers = new Map<Connection, Caller>();

  constructor(options: CertifierOptions, hub: AgentEvents) {
    this.#options = options;
    this.#hub = hub;
  }

  onReady(connection: Connection, peer: Introduction): void {
    const { clock } = this.#options;
    // The handshake has proved the key.
    if (peer.id !== machineId(peer.publicKey)) return connection.close();
    const isAdmitted = this.#isValid(connection, peer);
    if (!isAdmitted && connection.provenToken === "") return connection.reject("token", NO_TOKEN);
    const deadline = isAdmitted ? undefined : clock.at(clock.now() + ENROLMENT_MS_MAX, () => connection.close());
    this.#callers.set(connection, { peer, isAdmitted, isSigning: false, deadline });
    if (isAdmitted) this.#hub.onReady(connection, peer);
  }

  readonly onFrame: AgentEvents["onFrame"] = (connection, frame) => {
    const caller = this.#callers.get(connection);
    if (caller === undefined) return;
    if (frame.kind === "certificate")
      this.#onRequest(connection, caller, format.decode(certificateRequestFormat, frame.body));
    else if (caller.isAdmitted) this.#hub.onFrame(connection, frame);
    else connection.reject("certificate", connection.distrust ?? "its certificate is that of a removed machine");
  };

  onClosed(connection: Connection): void {
    const caller = this.#callers.get(connection);
    caller?.deadline?.cancel();
    if (caller?.isAdmitted === true) this.#hub.onClosed(connection);
    this.#callers.delete(connection);
  }

  /** The connected agents that a server would lock out if it kept only its current CA and join token. */
  findings(): readonly Finding[] {
    const { config, authority, tokens } = this.#options;
    if (config.autoTls.caKey === "") return [];
    const [root, [token]] = [authority().root.fingerprint256, tokens()];
    const names = new Set<string>();
    for (const [{ provenToken }, { peer, isAdmitted, authorities }] of this.#callers) {
      const isCurrent = authorities?.includes(root) !== false && provenToken === (token ?? "");
      if (isAdmitted && !isCurrent) names.add(peer.name);
    }
    if (names.size === 0) return [];
    const more = names.size > NAMES_MAX ? ` and ${names.size - NAMES_MAX} more` : "";
    const listed = `${[...names].toSorted().slice(0, NAMES_MAX).join(", ")}${more}`;
    const message = `is not current at the client agents ${listed}: they use an old CA or join token. Give them the new client.yaml`;
    return [{ code: "old_credentials", setting: "auto_tls", message }];
  }

  #isValid({ distrust, certificate }: Connection, peer: Introduction): boolean {
    if (distrust !== undefined) return false;
    const name = certificate && machineNameIn(certificate);
    // The transport has judged an operator's certificate, and a connection without TLS.
    return name === undefined || name.nodeIndex === this.#nodeIndex(peer);
  }

  #nodeIndex({ id, name }: Introduction): number {
    const node = this.#options.registry().node(name);
    return node?.kind === "machine" && node.id === id ? node.createIndex : 0;
  }

  #onRequest(connection: Connection, caller: Caller, request: CertificateRequest): void {
    if (caller.isSigning) return connection.reject("malformed", "it asked for two certificates at once");
    caller.authorities = request.authorities;
    if (caller.isAdmitted && !request.isRenewal) return respond(connection, { kind: "accepted" });
    const publicKey = readPublicKey(request.publicKey);
    if (publicKey === undefined) return connection.reject("malformed", "its public key is no ECDSA P-256 key");
    if (connection.provenToken === "") return connection.reject("token", NO_TOKEN);
    caller.isSigning = true;
    this.#issue(connection, caller, publicKey).catch((cause: unknown) =>
      connection.reject("certificate", `this server cannot sign a certificate: ${messageOf(cause)}`),
    );
  }

  async #issue(connection: Connection, caller: Caller, publicKey: Uint8Array): Promise<void> {
    const { clock, config, authority } = this.#options;
    const name = { id: caller.peer.id, nodeIndex: this.#nodeIndex(caller.peer) };
    const lifetimeMs = Math.min(config.autoTls.lifetimeMs, name.nodeIndex === 0 ? UNLISTED_MS_MAX : Infinity);
    const certificate = await issueForMachine(authority(), name, { publicKey, now: clock.wall(), lifetimeMs });
    caller.isSigning = false;
    respond(connection, { kind: "issued", certificate, lifetimeMs });
    if (!caller.isAdmitted) connection.close();
  }
}

function respond(connection: Connection, response: CertificateResponse): void {
  connection.sendFrame("certificate", (out) => certificateResponseFormat.write(out, response));
}
