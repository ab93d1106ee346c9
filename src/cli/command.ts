export interface Flag {
  readonly name: string;
  /** The placeholder of the flag's value. Undefined for a switch. */
  readonly value?: string;
  readonly help: string;
  /** May be given more than once. */
  readonly isRepeatable?: boolean;
  /** A setting of the agent. `false` is then a value, which overrides the environment and the file. */
  readonly isSetting?: boolean;
  /** The heading under which the help lists the flag. */
  readonly section?: string;
}

/** A positional argument. */
export interface Positional {
  readonly name: string;
  readonly help: string;
  readonly isOptional?: boolean;
  /** A `NAME` that may be a key or prefix. Unlike other names, it may be empty or consist of dots. */
  readonly mayBeKey?: boolean;
  /** Takes all remaining words. Only for the last argument, or before `-- COMMAND`, which is then the flag `--`. */
  readonly isRepeatable?: boolean;
}

/** A command line that has been validated against its command. The values are still strings. */
export class ParsedArgs {
  readonly positionals: readonly string[];
  readonly flags: ReadonlyMap<string, readonly string[]>;
  readonly #defaults: ReadonlyMap<string, string>;

  constructor(
    positionals: readonly string[],
    flags: ReadonlyMap<string, readonly string[]>,
    defaults: ReadonlyMap<string, string> = new Map(),
  ) {
    this.positionals = positionals;
    this.flags = flags;
    this.#defaults = defaults;
  }

  has(flag: string): boolean {
    return this.flags.has(flag);
  }

  /** The value of a flag that is given at most once. */
  one(flag: string): string | undefined {
    return this.flags.get(flag)?.[0] ?? this.#defaults.get(flag);
  }

  /** All values of a repeatable flag. */
  all(flag: string): readonly string[] {
    return this.flags.get(flag) ?? [];
  }

  /** The same call with another value of a flag. */
  with(flag: string, value: string): ParsedArgs {
    return new ParsedArgs(this.positionals, new Map([...this.flags, [flag, [value]]]), this.#defaults);
  }

  /** The same call without a flag. */
  without(flag: string): ParsedArgs {
    return new ParsedArgs(this.positionals, new Map([...this.flags].filter(([name]) => name !== flag)), this.#defaults);
  }

  /** The same call with a value for a flag that the user has not given. Only `one` returns it. */
  withDefault(flag: string, value: string): ParsedArgs {
    return new ParsedArgs(this.positionals, this.flags, new Map([...this.#defaults, [flag, value]]));
  }
}

/** Runs a command and returns its exit code. */
export type Handler = (args: ParsedArgs) => Promise<number>;

/** A command's definition, from which its parsing, help, completion, man page and reference are derived. */
export interface Command {
  /** The words after `konsul`, such as `kv get`. */
  readonly path: readonly string[];
  readonly summary: string;
  readonly positionals: readonly Positional[];
  readonly flags: readonly Flag[];
  /** Printed at the end of the help: facts to know before using the command. */
  readonly note?: string;
  /** Whether this call changes the agent that it reaches, and not the cluster. It then never fails over to another. */
  readonly changesAgent?: (args: ParsedArgs) => boolean;
  /** Whether this call works at any agent, but on a host with an agent usually means that one. */
  readonly meansOwnAgent?: (args: ParsedArgs) => boolean;
  /** Imports the handler, so that a command's code is loaded only when it runs. */
  readonly load: () => Promise<Handler>;
}

interface CommandOptions {
  readonly positionals?: readonly Positional[];
  readonly flags?: readonly Flag[];
  readonly note?: string;
  readonly changesAgent?: (args: ParsedArgs) => boolean;
  readonly meansOwnAgent?: (args: ParsedArgs) => boolean;
  readonly load: Command["load"];
}

/** Defines a command. */
export function command(
  words: string,
  summary: string,
  { positionals = [], flags = [], ...more }: CommandOptions,
): Command {
  return { path: words.split(" "), summary, positionals, flags, ...more };
}

/** Defines a command that calls an agent, and so also takes the common flags, except those that it defines itself. */
export function agentCommand(words: string, summary: string, options: CommandOptions): Command {
  const { flags: own = [] } = options;
  const common = [JSON_FLAG, ...AGENT_FLAGS].filter((flag) => !own.some(({ name }) => name === flag.name));
  return command(words, summary, { ...options, flags: [...own, ...common] });
}

/** Such as `konsul kv list [PREFIX]`. */
export function synopsisOf({ path, positionals }: Command): string {
  const words = positionals.map(({ name, isOptional, isRepeatable }) => {
    const word = isRepeatable === true ? `${name}…` : name;
    return isOptional === true ? `[${word}]` : word;
  });
  return ["konsul", ...path, ...words].join(" ");
}

export const JSON_FLAG: Flag = { name: "json", help: "print JSON" };
export const WIDE_FLAG: Flag = { name: "wide", help: "print all columns of a table, even on a narrow terminal" };

export const DATACENTER_FLAG: Flag = {
  name: "datacenter",
  value: "NAME",
  help: "a linked datacenter to use instead of the agent's own",
};

/** The flags of every command that calls an agent. */
export const AGENT_FLAGS: readonly Flag[] = [
  {
    name: "http-addr",
    value: "URL,…",
    help: "the agent's HTTP API; with several, the first reachable one is used (KONSUL_HTTP_ADDR; default: http://127.0.0.1:8888)",
  },
  { name: "token", value: "TOKEN", help: "secret of the ACL token (KONSUL_TOKEN)" },
  { name: "token-file", value: "FILE", help: "file with the token's secret" },
  {
    name: "ca-cert",
    value: "FILE",
    help: "CA certificate for verifying an HTTPS agent: a file, or the PEM text (KONSUL_CA_CERT)",
  },
  { name: "client-cert", value: "FILE", help: "client certificate for an HTTPS agent (KONSUL_CLIENT_CERT)" },
  { name: "client-key", value: "FILE", help: "private key of the client certificate (KONSUL_CLIENT_KEY)" },
  {
    name: "tls-server-name",
    value: "NAME",
    help: "name to verify in the agent's certificate (default: the host of the URL)",
  },
  { name: "timeout", value: "DURATION", help: "maximum time to wait for a response, or for a leader (default: 10s)" },
];

/** For commands that only read. */
export const CONSISTENT_FLAG: Flag = {
  name: "consistent",
  help: "linearizable read, instead of a possibly stale local one",
};
