// A caller of the peer port that follows no rule of a client agent, and takes whatever certificate it meets.
import { certificateRequestFormat, certificateResponseFormat } from "../../src/agent/protocol/certificate-messages.ts";
import { readMessage, sendMessage } from "../../src/agent/protocol/messages.ts";
import { createSystemClock } from "../../src/agent/system-clock.ts";
import { CLUSTER_VERSION_MAX, format } from "../../src/base/index.ts";
import { newKey } from "../../src/pki/index.ts";
import {
  Connections,
  machineId,
  type Connection,
  type OwnCertificate,
  type PeerKey,
} from "../../src/transport/index.ts";

export interface Caller {
  readonly port: number;
  /** Public, as the server shows it to everyone. */
  readonly ca: string;
  readonly name: string;
  readonly peerKey: PeerKey;
  readonly tokens: readonly string[];
  readonly own?: OwnCertificate;
  /** What it claims in its introduction. */
  readonly claims?: object;
}

const HELLO = { protocol: 1, version: "0", address: "127.0.0.1", meta: [], lineage: "", index: 0 };

const clock = createSystemClock();

/** Resolves with what `onReady` or `onFrame` passes to `end`, or with undefined when the server closes the connection. */
async function connect<T>(
  { port, ca, name, peerKey, tokens, own, claims }: Caller,
  purpose: "agent" | "ask" | "peer" | "snapshot",
  onReady: (connection: Connection, end: (result: T) => void) => void,
  onFrame: (frame: { kind: string; body: Uint8Array }, end: (result: T) => void) => void = () => {},
) {
  const tls = { ca, cert: "", key: "", isNameChecked: false, peerName: "", isPlainAccepted: false, isAutomatic: true };
  let calls = 0;
  const connections = new Connections({
    clock,
    peerKey,
    clusterVersion: () => 0,
    self: () => ({
      protocolMin: 1,
      protocolMax: 1,
      clusterId: "",
      epoch: { counter: 0, random: "00000000" },
      id: machineId(peerKey.publicKey),
      name,
      incarnation: "00000000000000aa",
      boot: "00000000000000bb",
      seq: 0,
      unused: undefined,
      version: "0",
      commandVersion: CLUSTER_VERSION_MAX,
      address: "127.0.0.1:1",
      ...claims,
    }),
    // The first call is for checking the server's proof, which this caller skips: only the server may end the handshake.
    tokens: () => (calls++ === 0 ? [] : tokens),
    tls: () => ({ ...tls, minVersion: "1.3" }),
    publicKeyOf: () => "",
    onClosed: () => {},
  });
  const { promise, resolve } = Promise.withResolvers<T | undefined>();
  const connection = connections.dial(
    { to: { host: "127.0.0.1", port }, purpose, key: "", own },
    {
      onReady: () => onReady(connection, resolve),
      onFrame: (_, frame) => onFrame(frame, resolve),
      onRejected: () => {},
      onClosed: () => resolve(undefined),
    },
    () => connection.onClose(),
  );
  const result = await promise;
  connection.close();
  return result;
}

/** Asks for a certificate. Undefined: it gets none. */
export async function enrol(caller: Caller, publicKey?: Uint8Array) {
  const key = newKey();
  const request = { publicKey: publicKey ?? key.publicKey, isRenewal: true, authorities: [] };
  return connect<OwnCertificate | undefined>(
    caller,
    "agent",
    (connection) => connection.sendFrame("certificate", (out) => certificateRequestFormat.write(out, request)),
    ({ kind, body }, end) => {
      if (kind !== "certificate") return;
      const response = format.decode(certificateResponseFormat, body);
      end(response.kind === "issued" ? { cert: response.certificate, key: key.privateKey } : undefined);
    },
  );
}

/** Says `hello` without asking for a certificate. True: the server sends the catalog, and has listed or refused the node. */
export async function getsCatalog(caller: Caller) {
  const awaited = new Set(["rows", "listed"]);
  const result = await connect<true>(
    caller,
    "agent",
    (connection) => sendMessage(connection, { kind: "hello", datacenter: undefined, ...HELLO }),
    ({ kind, body }, end) => {
      if (kind === "agent") awaited.delete(readMessage(body).kind);
      if (awaited.size === 0) end(true);
    },
  );
  return result === true;
}

/** Sends a write that crosses the server's request to leave, which `onWelcome` brings about. Returns its status. */
export async function writesWhileLeaving(caller: Caller, token: string, onWelcome: () => void) {
  const write = { number: 1, method: "PUT", path: "/kv/late", body: Uint8Array.of(49), hasMore: false };
  let server: Connection;
  return connect<number>(
    caller,
    "agent",
    (connection) => sendMessage((server = connection), { kind: "hello", datacenter: undefined, ...HELLO }),
    ({ kind, body }, end) => {
      const message = kind === "agent" ? readMessage(body) : undefined;
      if (message?.kind === "welcome") onWelcome();
      if (message?.kind === "answer") end(message.status);
      if (message?.kind !== "leave") return;
      sendMessage(server, { kind: "request", headers: [["x-konsul-token", token]], ...write });
      sendMessage(server, { kind: "left" });
    },
  );
}

/** Whether the handshake of a connection between servers succeeds. */
export async function passesAsServer(caller: Caller, purpose: "ask" | "peer" | "snapshot") {
  return (await connect<true>(caller, purpose, (_, end) => end(true))) === true;
}
