const MIB = 1024 * 1024;

/** So many at once, and so many more each second. */
export interface Rate {
  readonly burst: number;
  readonly perSecond: number;
}

/** The limits of one connection. docs/internals/budget.md says what happens beyond each. */
export interface Http2Limits {
  /** Includes cancelled streams whose handlers still run. */
  readonly streamsMax: number;
  /** Of a request's decoded headers. */
  readonly headerBytesMax: number;
  /** Of a compressed header block, which must be decoded even if its request is rejected. */
  readonly headerBlockBytesMax: number;
  /** Open streams that the client cancels, and frames that the server has to answer with a reset. */
  readonly resets: Rate;
  /** Each frame of a response permits one more: gRPC clients measure the bandwidth with pings while they receive. */
  readonly pings: Rate;
  readonly settings: Rate;
  /** The sum of the windows that are opened for reads larger than the default window. */
  readonly largeReadBytesMax: number;
  /** Request bytes that handlers have not consumed. */
  readonly unreadBytesMax: number;
  /** Response bytes that wait for the client's window or for the socket. */
  readonly queuedBytesMax: number;
  /** Frames that wait for the socket. Only those without flow control can reach this. */
  readonly unsentBytesMax: number;
  /** A client that has been silent for this long gets a ping, and is disconnected after as long again. */
  readonly keepAliveMs: number;
}

export const HTTP2_LIMITS: Http2Limits = {
  streamsMax: 10_000,
  headerBytesMax: 16 * 1024,
  headerBlockBytesMax: MIB,
  resets: { burst: 20_000, perSecond: 2000 },
  pings: { burst: 1000, perSecond: 100 },
  settings: { burst: 1000, perSecond: 100 },
  largeReadBytesMax: 32 * MIB,
  unreadBytesMax: 128 * MIB,
  queuedBytesMax: 512 * MIB,
  unsentBytesMax: 8 * MIB,
  keepAliveMs: 60_000,
};
