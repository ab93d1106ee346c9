import { fstatSync } from "node:fs";
import { diskCall } from "./disk-call.ts";

/** Writes whole lines to standard output or standard error. @throws Error */
export type StandardStream = (lines: readonly string[]) => Promise<void>;

/** A pipe keeps a write of this size together, although the agent's log may go to the same one. */
const ATOMIC_LENGTH_MAX = 4096;

/**
 * The stream of this process that a path names; undefined: it names none. Opening the path fails for a socket, which
 * systemd passes, and for a pipe of another user.
 */
export function standardStreamAt(path: string): StandardStream | undefined {
  if (/^\/(?:dev\/stdout|(?:dev|proc\/self)\/fd\/1)$/.test(path)) return async (lines) => write(1, lines);
  if (/^\/(?:dev\/stderr|(?:dev|proc\/self)\/fd\/2)$/.test(path)) return async (lines) => write(2, lines);
  return undefined;
}

async function write(descriptor: 1 | 2, lines: readonly string[]): Promise<void> {
  // The runtime's streams would write to a file synchronously.
  if (fstatSync(descriptor).isFile()) return diskCall("appendFile", descriptor, lines.join(""));
  const stream = descriptor === 1 ? process.stdout : process.stderr;
  // The callback of a write gets its error. Without a listener, the error would end the process.
  if (stream.listenerCount("error") === 0) stream.on("error", () => undefined);
  for (const text of inParts(lines))
    await new Promise<void>(
      (resolve, reject) => void stream.write(text, (error) => (error ? reject(error) : resolve())),
    );
}

function* inParts(lines: readonly string[]): Generator<string> {
  let part = "";
  for (const line of lines) {
    if (part !== "" && part.length + line.length > ATOMIC_LENGTH_MAX) {
      yield part;
      part = "";
    }
    part += line;
  }
  yield part;
}
