import { spyOn } from "bun:test";
import { stderr, stdout } from "../../src/cli/terminal/standard-output.ts";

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
