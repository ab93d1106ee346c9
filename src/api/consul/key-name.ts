import { type Context } from "../../app/index.ts";
import { isSameBytes, keyBytes, utf8 } from "../../base/index.ts";
import { isLiteralKey } from "../../replica/index.ts";

/** The key or prefix that a client means: that of the text form, unless it is stored as spelled. */
export function keyNamed({ replica }: Context, name: string, isPrefix: boolean): Uint8Array {
  const key = keyBytes(name);
  if (!name.includes("\uFFFD")) return key;
  const spelled = utf8(name);
  if (isSameBytes(key, spelled)) return key;
  const [first] = replica.fsm.kv.names({ prefix: spelled });
  const isStored = first !== undefined && (isPrefix || first.length === spelled.length);
  return isStored && isLiteralKey(replica.fsm, first) ? spelled : key;
}
