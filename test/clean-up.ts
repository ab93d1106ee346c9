// Harness modules register what ends their agents and removes their directories; the preload runs it after the tests.

const cleanUps = new Set<() => Promise<void>>();

export function afterTests(cleanUp: () => Promise<void>): void {
  cleanUps.add(cleanUp);
}

export async function runCleanUps(): Promise<void> {
  for (const cleanUp of cleanUps) await cleanUp();
}
