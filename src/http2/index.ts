export { encodeHeaders, type HeaderBlock } from "./hpack-encoder.ts";
export { HTTP2_LIMITS, type Http2Limits } from "./limits.ts";
export { Http2Server, type Http2Connection } from "./server.ts";
export type { Http2Stream } from "./stream.ts";
export type { StreamHandler } from "./streams.ts";
