import { dirname } from "node:path";
import { diskCall } from "./disk-call.ts";

/** Replaces a file, which only its owner can read, in one step. `isDurable`: the new file survives a power loss. */
export async function writeAtomically(
  path: string,
  content: string | Uint8Array,
  { isDurable = false } = {},
): Promise<void> {
  await diskCall("writeFile", `${path}.new`, content, { mode: 0o600 });
  if (isDurable) await syncToDisk(`${path}.new`);
  await diskCall("rename", `${path}.new`, path);
  if (isDurable) await syncToDisk(dirname(path));
}

export async function syncToDisk(path: string): Promise<void> {
  const descriptor = await diskCall("open", path, "r");
  try {
    await diskCall("fsync", descriptor);
  } finally {
    await diskCall("close", descriptor);
  }
}
