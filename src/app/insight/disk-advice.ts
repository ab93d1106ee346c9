/** Completes "Free …" in messages about a disk that is too full even for deletes. */
export function freeSpaceAdvice(bytesToFree: number): string {
  return `at least ${Math.ceil(bytesToFree / 1024 ** 2)} MiB outside of Konsul`;
}
