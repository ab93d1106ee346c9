/** A new key, as one line of a key file. */
export async function generateKey(): Promise<string> {
  const { generateX25519Identity } = await import("age-encryption");
  return generateX25519Identity();
}
