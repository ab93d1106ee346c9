/** Follows "free", while a disk has too little space even for deletes. */
export function freeSpaceAdvice(bytesToFree: number): string {
  return `at least ${Math.ceil(bytesToFree / 1024 ** 2)} MiB outside of Konsul`;
}
