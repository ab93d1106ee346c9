/** An application may hold this part of what is still free, so a leak stops at a fifth of a reserve. */
const SHARE_OF_FREE = 1 / 4;

/** What each application holds of a reserve above a limit. */
export class Shares {
  readonly #held = new Map<string, number>();

  /** Whether the application may take `amount` more. It may always hold `floor`. */
  admits(application: string, amount: number, free: number, floor = 0): boolean {
    return (this.#held.get(application) ?? 0) + amount <= Math.max(floor, free * SHARE_OF_FREE);
  }

  /** What an application frees of its older holdings gives it no credit. */
  add(application: string, amount: number): void {
    const held = (this.#held.get(application) ?? 0) + amount;
    if (held > 0) this.#held.set(application, held);
    else this.#held.delete(application);
  }

  of(application: string): number {
    return this.#held.get(application) ?? 0;
  }

  clear(): void {
    if (this.#held.size > 0) this.#held.clear();
  }
}
