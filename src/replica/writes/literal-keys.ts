// Up to release 0.5.0, Consul's API stored a name that looks like an escape of the text form as it was spelled. Such a
// literal key keeps that name in Consul's API. A newer key with the same kind of bytes must not get it, as it is the
// name of another key. So before the first of those is created, the literal keys are recorded in a setting.
import { crc32, keyText } from "../../base/index.ts";
import type { Command, KonsulFsm } from "../../fsm/index.ts";

type State = Pick<KonsulFsm, "kv" | "settings">;

/** The checksums of the literal keys. Missing or `ALL`: every key that looks like an escape is one. */
const SETTING = "literal-keys";
const ALL = "*";
/** As many as fit into a setting. */
const KEYS_MAX = 1400;

/** Whether a stored key is one of those. */
export function isLiteralKey(fsm: State, key: Uint8Array): boolean {
  if (!looksEscaped(key)) return false;
  const recorded = fsm.settings(SETTING) ?? ALL;
  return recorded === ALL || recorded.split(" ").includes(String(crc32(key)));
}

/** Whether the literal keys must be recorded before these keys are written. */
export function needsRecord(fsm: State, keys: readonly Uint8Array[]): boolean {
  const isNew = (key: Uint8Array): boolean => looksEscaped(key) && fsm.kv.get(key) === undefined;
  return keys.some(isNew) && fsm.settings(SETTING) === undefined;
}

/** The command that records them. It reads all keys, which must be up to date. */
export function recordOfLiteralKeys(fsm: State): Command {
  const checksums: number[] = [];
  for (const key of fsm.kv.keys({})) if (looksEscaped(key)) checksums.push(crc32(key));
  return {
    kind: "settings-swap",
    name: SETTING,
    text: checksums.length > KEYS_MAX ? ALL : checksums.join(" "),
    index: 0,
  };
}

/** Whether it has a real U+FFFD that the text form must escape. */
function looksEscaped(key: Uint8Array): boolean {
  return key.includes(0xef) && keyText(key).includes("\uFFFDEF\uFFFDBF\uFFFDBD");
}
