import { isPlaceholder } from "../base/index.ts";

/** What a secret must be if a client of the native API chooses it. A UUID qualifies. */
export const CHOSEN_SECRET = "32 to 255 visible ASCII characters";

/** As for `acl.initial_management_token`. */
const STRONG_LENGTH_MIN = 16;
/** That of Consul's built-in IDs. Only two digits follow. */
const RESERVED_PREFIX = "00000000-0000-0000-0000-0000000000";

/** A shorter secret could be guessed, and an HTTP header cannot carry other characters. */
export function isChosenSecretValid(secret: string): boolean {
  return /^[\x21-\x7e]{32,255}$/.test(secret);
}

/** Consul's API takes any secret, and warns of this. It follows the field's name, and quotes nothing of the secret. */
export function weaknessOfSecret(secret: string): string | undefined {
  if (isPlaceholder(secret)) return "is a variable that was not expanded, and could be guessed";
  if (secret.length < STRONG_LENGTH_MIN) return `has fewer than ${STRONG_LENGTH_MIN} characters, and could be guessed`;
  if (secret.startsWith(RESERVED_PREFIX)) return "could be guessed";
  return /^[\x21-\x7e]+$/.test(secret) ? undefined : "has characters that clients may not send in an HTTP header";
}
