/** Numbers of record types on the wire. */
export const TYPE = {
  a: 1,
  ns: 2,
  cname: 5,
  soa: 6,
  ptr: 12,
  txt: 16,
  aaaa: 28,
  srv: 33,
  opt: 41,
  ixfr: 251,
  axfr: 252,
  any: 255,
} as const;

/** Response codes. */
export const RCODE = {
  noError: 0,
  formatError: 1,
  serverFailure: 2,
  noSuchName: 3,
  notImplemented: 4,
  refused: 5,
  badVersion: 16,
} as const;

export type Rcode = (typeof RCODE)[keyof typeof RCODE];

/**
 * A domain name as its labels. Each character of a label is one byte of the wire, so names keep any bytes and their
 * letter case.
 */
export type Name = readonly string[];

export type RecordData =
  /** 4 bytes of an IPv4 address or 16 of an IPv6 one. */
  | { readonly type: typeof TYPE.a | typeof TYPE.aaaa; readonly address: Uint8Array }
  | { readonly type: typeof TYPE.ns | typeof TYPE.cname | typeof TYPE.ptr; readonly target: Name }
  | { readonly type: typeof TYPE.srv; readonly weight: number; readonly port: number; readonly target: Name }
  /** Each at most 255 bytes, a character a byte. */
  | { readonly type: typeof TYPE.txt; readonly texts: readonly string[] }
  | { readonly type: typeof TYPE.soa; readonly server: Name; readonly mailbox: Name; readonly serial: number };

export type ResourceRecord = RecordData & { readonly name: Name; readonly ttlSeconds: number };
