/** What a secret must be if a client chooses it, in any API. A UUID qualifies. */
export const CHOSEN_SECRET = "32 to 255 visible ASCII characters";

/** A shorter secret could be guessed, and an HTTP header cannot carry other characters. */
export function isChosenSecretValid(secret: string): boolean {
  return /^[\x21-\x7e]{32,255}$/.test(secret);
}
