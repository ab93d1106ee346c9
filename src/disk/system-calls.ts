import fs from "node:fs";

/** Without the methods of `Stats`, which a Worker's message lacks. */
export type FileStats = Pick<fs.Stats, "mode" | "size" | "blocks" | "dev" | "uid" | "gid" | "birthtimeMs">;

/** The functions of `node:fs` that are in use, each of which also exists with the suffix `Sync`. */
export interface SystemCalls {
  access(path: string, mode?: number): void;
  appendFile(file: string | number, content: string | Uint8Array, options?: { mode: number }): void;
  close(descriptor: number): void;
  fdatasync(descriptor: number): void;
  fsync(descriptor: number): void;
  mkdir(path: string, options: { recursive: true }): void;
  open(path: string, flags: string, mode?: number): number;
  /** `into` needs a `SharedArrayBuffer`, since a Worker would fill a copy of any other. */
  read(descriptor: number, into: Uint8Array<SharedArrayBuffer>, options: { position: number }): number;
  readdir(path: string): string[];
  readFile(file: string | number): Uint8Array;
  realpath(path: string): string;
  rename(from: string, to: string): void;
  rm(path: string, options: { force: true }): void;
  stat(path: string): FileStats;
  statfs(path: string): fs.StatsFs;
  writeFile(path: string, content: string | Uint8Array, options?: { mode: number }): void;
}

export type CallName = keyof SystemCalls;
export type CallArguments<Name extends CallName> = Parameters<SystemCalls[Name]>;
export type CallResult<Name extends CallName> = ReturnType<SystemCalls[Name]>;

export interface Call {
  readonly name: CallName;
  readonly args: readonly unknown[];
}

/** Plain fields, as an error loses its `code` between threads. */
export type Outcome = { readonly value: unknown } | { readonly message: string; readonly code: unknown };

export function callHere({ name, args }: Call): Outcome {
  try {
    const value: unknown = Reflect.apply(fs[`${name}Sync`], fs, args);
    return { value: name === "stat" || name === "statfs" ? Object.assign({}, value) : value };
  } catch (cause) {
    return failureOf(cause);
  }
}

export async function callInPool({ name, args }: Call): Promise<Outcome> {
  return new Promise<Outcome>((resolve, reject) => {
    const done = (cause: unknown, value: unknown): void =>
      cause instanceof Error ? reject(cause) : resolve({ value });
    Reflect.apply(fs[name], fs, [...args, done]);
  }).catch(failureOf);
}

/** @throws Error with the system's `code` */
export function resultOf<Name extends CallName>(outcome: Outcome): CallResult<Name> {
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- `SystemCalls` declares what each call returns
  if ("value" in outcome) return outcome.value as CallResult<Name>;
  throw Object.assign(new Error(outcome.message), { code: outcome.code });
}

export function failureOf(cause: unknown): Outcome {
  if (!(cause instanceof Error)) return { message: String(cause), code: undefined };
  return { message: cause.message, code: "code" in cause ? cause.code : undefined };
}

export function isFile(stats: FileStats | undefined): boolean {
  return ((stats?.mode ?? 0) & fs.constants.S_IFMT) === fs.constants.S_IFREG;
}

export function isDirectory(stats: FileStats | undefined): boolean {
  return ((stats?.mode ?? 0) & fs.constants.S_IFMT) === fs.constants.S_IFDIR;
}

export function isPipe(stats: FileStats | undefined): boolean {
  return ((stats?.mode ?? 0) & fs.constants.S_IFMT) === fs.constants.S_IFIFO;
}
