import { isObject } from "../../base/index.ts";
import { decodeCommand, encodeCommand, type Command } from "../../fsm/index.ts";
import { StateFile } from "./state-file.ts";

/** The services of this machine, in the commands that register them. */
export interface Remembered {
  readonly commands: readonly Command[];
  /** The secrets of those who registered them, by the ids of the services. */
  readonly tokens: ReadonlyMap<string, string>;
  /** Ids of the checks of maintenance that the servers know. */
  readonly agreed: ReadonlySet<string>;
}

/** Keeps the services of this machine over a restart. */
export class ServiceStore implements Remembered {
  readonly #file: StateFile;
  readonly commands: readonly Command[];
  readonly tokens: ReadonlyMap<string, string>;
  readonly agreed: ReadonlySet<string>;
  /** Whether there was a file. */
  readonly isReady: boolean;

  /** Without a file, nothing is kept. */
  constructor(file: string | undefined, warn: (why: string) => void) {
    this.#file = new StateFile(file, warn);
    const known = this.#file.read(remembered);
    this.isReady = known !== undefined;
    [this.commands, this.tokens] = [known?.commands ?? [], known?.tokens ?? new Map()];
    this.agreed = known?.agreed ?? new Set();
  }

  save({ commands, tokens, agreed }: Remembered): void {
    const encoded = commands.map((command) => Buffer.from(encodeCommand(command)).toString("base64"));
    this.#file.write({ commands: encoded, tokens: Object.fromEntries(tokens), agreed: [...agreed] });
  }
}

function remembered(fields: ReadonlyMap<string, unknown>): Remembered {
  const [commands, tokens, agreed] = ["commands", "tokens", "agreed"].map((name) => fields.get(name));
  if (!Array.isArray(commands) || !isObject(tokens)) throw new Error("it is damaged");
  return {
    commands: commands.map((text) => decodeCommand(Buffer.from(String(text), "base64"))),
    tokens: new Map(Object.entries(tokens).map(([id, secret]) => [id, String(secret)])),
    agreed: new Set(Array.isArray(agreed) ? agreed.map(String) : []),
  };
}
