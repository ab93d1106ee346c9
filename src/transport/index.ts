export { Calls, type CallOutcome } from "./calls.ts";
export type { Introduction } from "./introduction.ts";
export type { Connection } from "./connection.ts";
export { Connections } from "./connections.ts";
export { FRAME_BYTES_MAX, writeFrame } from "./frame.ts";
export { createNoTransport } from "./no-transport.ts";
export { machineId, mintPeerKey, peerKeyFrom, peerKeyOf, type PeerKey } from "./peer-key.ts";
export { parseHostPort, type HostPort } from "./host-port.ts";
export { resolveName, resolveService } from "./resolve.ts";
export { createTcpTransport } from "./tcp-transport.ts";
export type { AgentEvents, SelfIntroduction, TcpTransport, TcpTransportOptions } from "./transport-options.ts";
export {
  certificateProblems,
  reachesAuthority,
  trustEnds,
  type CertificateUse,
  type TrustEnd,
} from "./certificate-chain.ts";
export { checkTlsFiles, type OwnCertificate, type PeerTls } from "./peer-tls.ts";
export { VERIFY_CLIENTS } from "./verify-clients.ts";
