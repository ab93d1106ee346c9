// The format of a client agent's stored catalog: a header and a random salt, and then the content under AES-256-GCM.
// The key is derived from the salt and a join token, whose holder may read the catalog anyway.
import { createCipheriv, createDecipheriv, hkdfSync, randomBytes } from "node:crypto";
import { format, runSlowly, type Clock, type Steps } from "../../base/index.ts";
import type { CopiedRow } from "../../fsm/index.ts";
import { packRows } from "../protocol/packed-rows.ts";

const { bytes, decode, encode, flag, list, record, text, u53 } = format;

const HEADER = Buffer.from("konsul catalog 1\n");
const SALT_BYTES = 32;
const TAG_BYTES = 16;
/** A constant is safe, because each file has its own key. */
const NONCE = new Uint8Array(12);
/** A part is compressed in one step, for which DNS waits. */
const PART_MAX = { rows: 2_000, bytes: 512 * 1024 };

const catalogFormat = record({
  /** Random. A later confirmation names the catalog by it. */
  id: text(),
  /** When the catalog was last known to be current, by the host's wall clock. */
  confirmedAt: u53,
  lineage: text(),
  index: u53,
  datacenter: text(),
  access: record({ isEnabled: flag, isAllowedByDefault: flag }),
  /** Packed rows, as in a full sync. */
  parts: list(bytes()),
});

export type StoredCatalog = format.ValueOf<typeof catalogFormat>;

/** Takes the first row at once, and lets other work run between the steps. */
export async function packParts(rows: Iterable<CopiedRow>, clock: Clock): Promise<readonly Uint8Array[]> {
  const parts: Uint8Array[] = [];
  function* steps(): Steps {
    const part: CopiedRow[] = [];
    let size = 0;
    for (const row of rows) {
      part.push(row);
      size += row.row?.length ?? 0;
      if (part.length === PART_MAX.rows || size >= PART_MAX.bytes) {
        parts.push(packRows(part.splice(0)));
        size = 0;
      }
      yield;
    }
    parts.push(packRows(part));
  }
  return new Promise((resolve, reject) => {
    runSlowly(steps(), clock, (failure) => (failure === undefined ? resolve(parts) : reject(failure)));
  });
}

export function encryptCatalog(catalog: StoredCatalog, token: string): Uint8Array {
  const salt = randomBytes(SALT_BYTES);
  const cipher = createCipheriv("aes-256-gcm", keyOf(token, salt), NONCE);
  const content = cipher.update(encode(catalogFormat, catalog));
  return Buffer.concat([HEADER, salt, content, cipher.final(), cipher.getAuthTag()]);
}

/** Also returns the token that fits. @throws Error that says why the file is unusable */
export function decryptCatalog(file: Uint8Array, tokens: readonly string[]): { catalog: StoredCatalog; token: string } {
  if (!HEADER.equals(file.subarray(0, HEADER.length))) throw new Error("its format is unknown");
  for (const token of tokens) {
    const content = decrypt(file.subarray(HEADER.length), token);
    if (content !== undefined) return { catalog: decode(catalogFormat, content), token };
  }
  throw new Error("it is damaged, or was encrypted with another join token");
}

function decrypt(body: Uint8Array, token: string): Uint8Array | undefined {
  try {
    const key = keyOf(token, body.subarray(0, SALT_BYTES));
    const decipher = createDecipheriv("aes-256-gcm", key, NONCE, { authTagLength: TAG_BYTES });
    decipher.setAuthTag(body.subarray(-TAG_BYTES));
    return Buffer.concat([decipher.update(body.subarray(SALT_BYTES, -TAG_BYTES)), decipher.final()]);
  } catch {
    return undefined;
  }
}

function keyOf(token: string, salt: Uint8Array): Uint8Array {
  return new Uint8Array(hkdfSync("sha256", token, salt, HEADER, 32));
}
