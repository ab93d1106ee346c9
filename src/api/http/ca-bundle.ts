/** Whether a CA of the first bundle is missing from the second. */
export function isCaRemoved(before: string | undefined, after: string | undefined): boolean {
  const kept = new Set(blocksOf(after));
  return blocksOf(before).some((block) => !kept.has(block));
}

function blocksOf(pem = ""): readonly string[] {
  return pem.replaceAll(/\s/g, "").match(/-BEGINCERTIFICATE-+[^-]+/g) ?? [];
}
