import { ByteReader } from "../../base/index.ts";
import { kvRowFormat } from "../kv/kv-row.ts";
import { FRAME_TAGS } from "./format.ts";

/** Finds the keys in the parts of a frozen state, which consist of whole frames. It checks nothing. */
export class KeyScan {
  /** Undefined: before the first part, which begins with the format's number. */
  #isInKeys: boolean | undefined;

  /** Whether the next part has such a key. After the first that has one, the scan is over. */
  hasKey(part: Uint8Array, isWanted: (key: Uint8Array) => boolean): boolean {
    const frames = new ByteReader(part, this.#isInKeys === undefined ? 1 : 0);
    this.#isInKeys ??= false;
    while (frames.remaining > 0) {
      const frame = new ByteReader(part, frames.skip(frames.u32()), frames.at);
      const tag = frame.u8();
      if (tag === FRAME_TAGS.section) this.#isInKeys = frame.u8() === kvRowFormat.section;
      else if (tag === FRAME_TAGS.row && this.#isInKeys && isWanted(frame.bytes())) return true;
    }
    return false;
  }
}
