export { certificatesIn, createAuthority, readAuthority, rootsIn, type Authority } from "./authority.ts";
export { BACKDATE_MS, issueForMachine, issueForServer, renewalDelay } from "./issue.ts";
export { newKey, readPublicKey } from "./keys.ts";
export { machineNameIn, type MachineName } from "./machine-name.ts";
export { authorityIdentifier, newSerial, P256, x509Of, type Name, type X509 } from "./x509.ts";
