import type { CheckDefinition } from "../fsm/index.ts";
import type { ProbeResult } from "./probe-result.ts";
import { runProgram } from "./run-program.ts";

/**
 * Exit code 0 passes, 1 is a warning, everything else is critical. At the timeout, the command and its child processes
 * are killed.
 */
export async function probeScript(
  { args, outputBytesMax }: CheckDefinition,
  signal: AbortSignal,
): Promise<ProbeResult> {
  const parts: Uint8Array[] = [];
  let size = 0;
  const keep = (part: Uint8Array): void => {
    if (size < outputBytesMax) parts.push(part);
    size += part.length;
  };
  const code = await runProgram(args, { signal, onStdout: keep, onStderr: keep });
  signal.throwIfAborted();
  const output = Buffer.concat(parts).subarray(0, outputBytesMax).toString("utf8");
  return { status: code === 0 ? "passing" : code === 1 ? "warning" : "critical", output };
}
