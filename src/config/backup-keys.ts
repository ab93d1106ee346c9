import { err, ok, type Result } from "../base/index.ts";
import { readTextFile } from "./text-file.ts";

/** Identities of the age format. The first encrypts, and all decrypt. */
export type BackupKeys = readonly [string, ...string[]];

/** Each is tried on an object. */
const KEYS_MAX = 100;

/** The keys as they are now. The error is a sentence that shows no part of a key. */
export function readBackupKeys(settings: {
  readonly keys: readonly string[];
  readonly keyFile: string;
}): Result<BackupKeys, string> {
  const { keys, keyFile } = settings;
  if (keyFile === "" && keys.length === 0)
    return err("There is no key: set backup.key_file, or set backup.encrypt to false for unencrypted backups");
  const text = keyFile === "" ? ok(keys.join("\n")) : readTextFile(keyFile);
  return text.ok ? parseKeys(text.value, keyFile === "" ? "backup.key" : keyFile) : text;
}

function parseKeys(text: string, source: string): Result<BackupKeys, string> {
  const keys: string[] = [];
  for (const [at, line] of text.split("\n").entries()) {
    const key = line.trim();
    if (key === "" || key.startsWith("#")) continue;
    const problem = keyProblem(key);
    if (problem !== undefined) return err(`Line ${at + 1} of ${source} ${problem}`);
    if (keys.push(key) > KEYS_MAX) return err(`${source} must have at most ${KEYS_MAX} keys`);
  }
  const [first, ...others] = keys;
  return first === undefined
    ? err(`${source} contains no key: konsul backup keygen creates one`)
    : ok([first, ...others]);
}

function keyProblem(key: string): string | undefined {
  if (key.startsWith("age1")) return "is a public key: use the secret key, which begins with AGE-SECRET-KEY-";
  if (/^(?:age-encryption\.org|-----BEGIN AGE)/.test(key)) return "begins an encrypted file: decrypt it with age -d";
  const [, prefix, digits] = /^(AGE-SECRET-KEY-(?:PQ-)?)1(.*)$/.exec(key) ?? [];
  if (prefix === undefined || digits === undefined)
    return "is not a key: a key begins with AGE-SECRET-KEY-1, and konsul backup keygen creates one";
  return isIntact(prefix, digits) ? undefined : "is an incomplete or mistyped key";
}

const DIGITS = "QPZRY9X8GF2TVDW0S3JN54KHCE6MUA7L";
const GENERATOR = [0x3b_6a_57_b2, 0x26_50_8e_6d, 0x1e_a1_19_fa, 0x3d_42_33_dd, 0x2a_14_62_b3];
/** 32 bytes and the checksum. */
const DIGIT_COUNT = 58;

/** The Bech32 checksum (BIP 173). The age library is too slow to load for validation, and its error shows the key. */
function isIntact(prefix: string, digits: string): boolean {
  const values = Array.from(digits, (digit) => DIGITS.indexOf(digit));
  if (values.length !== DIGIT_COUNT || values.includes(-1)) return false;
  const codes = [...Buffer.from(prefix.toLowerCase())];
  let sum = 1;
  for (const value of [...codes.map((code) => code >> 5), 0, ...codes.map((code) => code & 31), ...values]) {
    const top = sum >> 25;
    sum = ((sum & 0x1_ff_ff_ff) << 5) ^ value;
    for (const [bit, term] of GENERATOR.entries()) if (((top >> bit) & 1) === 1) sum ^= term;
  }
  return sum === 1;
}
