import { say } from "./messages.ts";

/** Exits when standard output fails, because its reader has exited or the disk is full. */
export function exitOnOutputError(): void {
  process.stdout.on("error", (cause: Error) => {
    // A reader such as `head` closes the pipe when it has enough. That needs no message.
    if (!("code" in cause) || cause.code !== "EPIPE") say.error(`Cannot write to standard output: ${cause.message}`);
    process.exit(1);
  });
  // Without a listener, a closed standard error would make every command fail. An agent keeps running without its log.
  process.stderr.on("error", () => undefined);
}

/** Resolves when the write is flushed. This backpressure keeps a long output from being buffered whole. */
export async function write(output: string | Uint8Array): Promise<void> {
  await new Promise<void>((resolve) => void process.stdout.write(output, () => resolve()));
}

/** Resolves when all output is flushed. Exiting earlier would drop the rest. */
export async function endOutput(): Promise<void> {
  await new Promise<void>((resolve) => void process.stdout.end(resolve));
}
