import { RCODE, TYPE, type Name, type Rcode, type RecordData, type ResourceRecord } from "./record-types.ts";

/** The answer to a question. The writer reads no more records than fit, and reads each list once. */
export interface Answer {
  readonly rcode: Rcode;
  /** This server is the authority for the name. */
  readonly isAuthoritative: boolean;
  readonly answers: Iterable<ResourceRecord>;
  readonly authority: readonly ResourceRecord[];
  /**
   * The addresses of the answers' targets, which save the client a query. They are dropped first, and read last, since
   * they depend on the answers that were read.
   */
  readonly additional: Iterable<ResourceRecord>;
  /** The answers end with a CNAME to this name, whose records are still missing. */
  readonly alias?: Name;
  /** The answer involved no random choice or order, so it may be cached until the catalog or the permissions change. */
  readonly isFixed?: boolean;
}

/** An answer without records. */
export function plain(rcode: Rcode): Answer {
  return { rcode, isAuthoritative: false, answers: [], authority: [], additional: [] };
}

export function found(answers: Iterable<ResourceRecord>, additional: Iterable<ResourceRecord> = []): Answer {
  return { rcode: RCODE.noError, isAuthoritative: true, answers, authority: [], additional };
}

/** A name has one canonical name at most, and no other records beside it. */
export function canonical(name: Name, alias: Name, ttlSeconds: number): Answer {
  return { ...found([{ name, ttlSeconds, type: TYPE.cname, target: alias }]), alias };
}

export function addressData(address: Uint8Array): RecordData & { readonly type: typeof TYPE.a | typeof TYPE.aaaa } {
  return { type: address.length === 4 ? TYPE.a : TYPE.aaaa, address };
}
