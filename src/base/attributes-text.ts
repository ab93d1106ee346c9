const LABELS: Readonly<Record<string, string>> = {
  flags: "flags changed",
  ttl_set: "TTL set",
  ttl_removed: "TTL removed",
};

/** The `attributes` of a key's change, to follow the summary of its value: `, TTL removed`. Empty: there are none. */
export function attributesText(attributes: readonly string[] = []): string {
  return attributes.map((one) => `, ${LABELS[one] ?? one}`).join("");
}
