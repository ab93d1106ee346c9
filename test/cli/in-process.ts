import { spyOn } from "bun:test";
import { stderr, stdout } from "../../src/cli/terminal/standard-output.ts";
import { Transport } from "../../src/client/index.ts";

/** Runs a command line in this process: its exit code, and what it printed to standard output and standard error. */
export async function captured(run: () => Promise<number>): Promise<readonly [number, string, string]> {
  const printed = ["", ""];
  const spies = [stdout, stderr].map((stream, at) =>
    spyOn(stream, "write").mockImplementation((text, ...rest) => {
      printed[at] += typeof text === "string" ? text : new TextDecoder().decode(text);
      for (const one of rest) if (typeof one === "function") one();
      return true;
    }),
  );
  try {
    const code = await run();
    return [code, printed[0] ?? "", printed[1] ?? ""];
  } finally {
    for (const spy of spies) spy.mockRestore();
  }
}

/** Passes each write that has an idempotency key to `intercept`, with its number from 1 and a function that sends it. */
export function spyOnWrites(intercept) {
  const { value: request } = Object.getOwnPropertyDescriptors(Transport.prototype).request;
  let count = 0;
  return spyOn(Transport.prototype, "request").mockImplementation(async function (given) {
    const send = async () => request.call(this, given);
    return given.retry === "with-key" ? intercept((count += 1), send) : send();
  });
}
