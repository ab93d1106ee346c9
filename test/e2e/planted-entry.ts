// A preload that plants a bug: the write of the key `poison` throws after it has changed the state.
import { KeyTable } from "../../src/fsm/kv/key-table.ts";

const set = Object.getOwnPropertyDescriptor(KeyTable.prototype, "set")?.value;

KeyTable.prototype.set = function (key, row) {
  set.call(this, key, row);
  if (Buffer.from(key).toString() === "poison") throw new TypeError("planted");
};
