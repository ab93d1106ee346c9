import type { X509Certificate } from "node:crypto";

/** Whom a client agent's automatic certificate is for. */
export interface MachineName {
  readonly id: string;
  /** The index at which its node was created; 0: it had none. */
  readonly nodeIndex: number;
}

/** Every release rejects a name of this form as a server's, because it ends in `/agent`. */
export function machineUri({ id, nodeIndex }: MachineName): string {
  return `konsul://machine/${id}/${nodeIndex}/agent`;
}

/** Undefined: it is no automatic certificate of a client agent. */
export function machineNameIn({ subjectAltName }: X509Certificate): MachineName | undefined {
  const [, id, index] = /^URI:konsul:\/\/machine\/([\w-]+)\/(\d+)\/agent$/.exec(subjectAltName ?? "") ?? [];
  return id === undefined ? undefined : { id, nodeIndex: Number(index) };
}
