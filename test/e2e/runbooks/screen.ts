import { closeSync, constants, openSync, writeSync } from "node:fs";
import { until } from "../../until.ts";

/** So wide that no message is wrapped, and no table omits a column. */
const COLUMNS = 400;
const END = "\0end of the step\0";

/**
 * A terminal for the output of one step, as the CLI prints other tables there than to a pipe. It is not the step's
 * controlling terminal, which would end the step's background processes with it.
 */
export class Screen {
  readonly #chunks: Uint8Array[] = [];
  readonly #terminal = new Bun.Terminal({ cols: COLUMNS, data: (_, bytes) => void this.#chunks.push(bytes.slice()) });
  #descriptor: number | undefined;

  /** Returns the file descriptor to print to. */
  async open(): Promise<number> {
    await Bun.spawn(["tty"], { terminal: this.#terminal }).exited;
    const path = await until("the terminal has a name", () => /^(\S+)\n/.exec(this.#text())?.[1]);
    this.#chunks.length = 0;
    this.#descriptor = openSync(path, constants.O_WRONLY | constants.O_NOCTTY);
    return this.#descriptor;
  }

  /** All that has been printed. */
  async read(): Promise<string> {
    if (this.#descriptor !== undefined) writeSync(this.#descriptor, END);
    await until("the terminal has passed on the output", () => this.#text().includes(END));
    return this.#text().split(END)[0];
  }

  close(): void {
    if (this.#descriptor !== undefined) closeSync(this.#descriptor);
    this.#descriptor = undefined;
    this.#terminal.close();
  }

  #text(): string {
    return Buffer.concat(this.#chunks).toString().replaceAll("\r\n", "\n");
  }
}
