import { utf8 } from "../bytes.ts";
import type { Prng } from "../prng.ts";

const TEXTS = ["a", "/", "0", "00", "8", "F", "FF", "C3", "%", "+", " ", "\n", "\u001b", "é", "€", "𝄞", "\uFEFF"];
const BYTES = ["00", "80", "ff", "fd", "c3", "a9", "e282", "efbf", "c080", "eda080", "f4908080", "e09f80", "f08f8080"];

/** A short key, mostly of pieces that are easily confused in the text form. */
export function arbitraryKey(prng: Prng): Uint8Array {
  const piece = (): Uint8Array => {
    if (prng.chance(0.2)) return utf8("\uFFFD");
    if (prng.chance(0.1)) return Uint8Array.of(prng.between(0, 255));
    return prng.chance(0.6) ? utf8(prng.pick(TEXTS)) : Uint8Array.fromHex(prng.pick(BYTES));
  };
  return Uint8Array.from(Array.from({ length: prng.between(1, 6) }, () => [...piece()]).flat());
}
