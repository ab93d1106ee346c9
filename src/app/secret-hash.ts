/** As tokens keep it. Only hashes are compared, so the time of a comparison tells nothing about a secret. */
export function hashSecret(secret: string): string;
export function hashSecret(secret: string | undefined): string | undefined;
export function hashSecret(secret: string | undefined): string | undefined {
  return secret === undefined ? undefined : Bun.SHA256.hash(secret, "hex");
}
