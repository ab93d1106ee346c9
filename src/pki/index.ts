export { certificatesIn, createAuthority, readAuthority, rootsIn, type Authority } from "./authority.ts";
export { BACKDATE_MS, issueForMachine, issueForServer, renewalDelay } from "./issue.ts";
export { newKey, readPublicKey } from "./keys.ts";
export { machineNameIn } from "./machine-name.ts";
export { createCa, issueManually, type KeyPair, type ManualSubject } from "./manual.ts";
export type { Name } from "./x509.ts";
