/** Consul encodes an empty value as `null`. */
export function base64(bytes: Uint8Array): string | null {
  return bytes.length === 0 ? null : bytes.toBase64();
}
