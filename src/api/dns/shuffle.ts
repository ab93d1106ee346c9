/**
 * Yields the entries in random order, which spreads clients that take the first. It shuffles in place, and only as far
 * as it is read.
 */
export function* shuffled<One>(list: One[], random: () => number): IterableIterator<One> {
  for (let at = 0; at < list.length; at += 1) {
    const other = at + Math.floor(random() * (list.length - at));
    const [here, there] = [list[at], list[other]];
    if (here === undefined || there === undefined) return;
    list[at] = there;
    list[other] = here;
    yield there;
  }
}
