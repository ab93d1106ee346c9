import { statSync } from "node:fs";
import { CommandFailed, readOrFail } from "../errors.ts";
import { inputFileName, spool, streamInput, type TempFile } from "../input.ts";

/** No native backup begins with the first byte of a gzip file. */
const GZIP = 0x1f;

/** The backup in an input, which may be an archive of `consul snapshot save`. @throws CommandFailed */
export async function* streamBackup(given: string): AsyncGenerator<Uint8Array> {
  const rest = streamInput(given);
  const first = await rest.next();
  if (first.done === true) return;
  const chunks = (async function* all(): AsyncGenerator<Uint8Array> {
    yield first.value;
    yield* rest;
  })();
  yield* first.value[0] === GZIP ? unpacked(chunks, given) : chunks;
}

async function* unpacked(chunks: AsyncIterable<Uint8Array>, given: string): AsyncGenerator<Uint8Array> {
  const { fromSnapshotArchive } = await import("../../api/consul/index.ts");
  yield* fromSnapshotArchive(chunks, (reason) => {
    throw new CommandFailed(`${given} is a gzip file, but not a valid archive of consul snapshot save: ${reason}`);
  });
}

/** The same backup as a file that can be read twice. Only a pipe or an archive is copied. @throws CommandFailed */
export async function backupFile(given: string): Promise<TempFile> {
  const file = inputFileName(given);
  if (given !== "-" && readOrFail(file, () => statSync(file)).isFile()) {
    for await (const [byte] of streamInput(given)) {
      if (byte === GZIP) break;
      return { file, remove: () => undefined };
    }
  }
  return spool(streamBackup(given));
}
