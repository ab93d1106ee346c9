import { format } from "../../base/index.ts";

const { decode, encode, record, text, u53 } = format;

/** In each request that a server forwards because it is behind. */
export const FOLLOWER_HEADER = "x-konsul-follower";

/** The status of a server that stops or is behind itself: the request is for the next leader. */
export const MISDIRECTED = 421;
/** The status of a leader with another `aclMode`. */
export const OTHER_ACL_MODE = 409;

/** Servers differ in it while ACLs are being enabled. The leader must then not decide in a follower's place. */
export function aclModeOf(access: { readonly isEnabled: boolean; readonly isAllowedByDefault: boolean }): string {
  if (!access.isEnabled) return "off";
  return access.isAllowedByDefault ? "allow" : "deny";
}

const originFormat = record({
  aclMode: text(),
  /** The server's name in the catalog. */
  node: text(),
  /** The client's address. */
  address: text(),
  /** The part of its wait that a blocking query has spent already. */
  waitedMs: u53,
  /** The server's clients have seen this index, perhaps from an earlier leader. */
  shownIndex: u53,
});
export type FollowerOrigin = format.ValueOf<typeof originFormat>;

export function followerHeader(origin: FollowerOrigin): [string, string] {
  return [FOLLOWER_HEADER, encode(originFormat, origin).toBase64()];
}

/** @throws MalformedBytes */
export function followerOriginOf({ headers }: Request): FollowerOrigin {
  return decode(originFormat, Buffer.from(headers.get(FOLLOWER_HEADER) ?? "", "base64"));
}
