/** Beyond this many addresses, the one with the oldest note is forgotten. */
const NOTES_MAX = 1_000;

/** Remembers at which addresses an agent has responded, so that a dial of a name begins with the best one. */
export class AddressOrder {
  /** The rank of each address and port, oldest note first. A lower one is dialed earlier, and the default is 0. */
  readonly #ranks = new Map<string, number>();
  #noteCount = 0;

  /** First those that have responded, the latest first. Then untried ones, and then failed ones, the latest last. */
  sort(addresses: readonly string[], port: number): readonly string[] {
    const rankOf = (address: string): number => this.#ranks.get(`${address} ${port}`) ?? 0;
    return addresses.toSorted((a, b) => rankOf(a) - rankOf(b));
  }

  note(address: string, port: number, hasResponded: boolean): void {
    const key = `${address} ${port}`;
    this.#noteCount += 1;
    this.#ranks.delete(key);
    this.#ranks.set(key, hasResponded ? -this.#noteCount : this.#noteCount);
    const [oldest = key] = this.#ranks.keys();
    if (this.#ranks.size > NOTES_MAX) this.#ranks.delete(oldest);
  }
}
