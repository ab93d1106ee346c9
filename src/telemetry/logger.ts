import { printable } from "../base/index.ts";
import { createConsola, LogLevels } from "consola/core";

export type LogLevel = "debug" | "info" | "warn" | "error";
export type LogFields = Readonly<Record<string, string | number | boolean | undefined>>;

export interface Logger {
  debug(message: string, fields?: LogFields): void;
  info(message: string, fields?: LogFields): void;
  warn(message: string, fields?: LogFields): void;
  error(message: string, fields?: LogFields): void;
  /** Whether this level is logged, so that a caller can skip building the fields. */
  isEnabled(level: LogLevel): boolean;
  /** Changes the level at once, for all users of this logger. */
  setLevel(level: LogLevel): void;
  /** Subscribes a reader to all future lines, at its own level. */
  follow(reader: LogReader): LogSubscription;
}

export interface LogReader extends Pick<LoggerOptions, "level" | "format" | "write"> {
  /** Returns the fields that this reader may see. Default: all. */
  readonly redact?: (fields: LogFields) => LogFields;
}

export interface LogSubscription {
  /** Writes a line to this reader alone. */
  readonly say: (message: string) => void;
  readonly stop: () => void;
}

export interface LoggerOptions {
  readonly level: LogLevel;
  readonly format: "text" | "json";
  /** Wall clock in ms, for display. */
  readonly now: () => number;
  /** Receives one line, without a newline. */
  readonly write: (line: string) => void;
}

/** Fields with these names are never written. */
const SECRET = /token|secret|password|authorization|private_?key/i;

/** Logs one line per event, as text or JSON. A message must not contain a secret. */
export function createLogger(options: LoggerOptions): Logger {
  const consola = createConsola({
    level: LogLevels[options.level],
    // Identical consecutive lines are separate events, so none is dropped.
    throttle: 0,
    reporters: [{ log: ({ args }) => options.write(args.join(" ")) }],
  });
  const readers = new Set<LogReader>();
  const isWritten = (level: LogLevel): boolean => LogLevels[level] <= consola.level;
  const isRead = (level: LogLevel): boolean =>
    readers.size > 0 && [...readers].some((reader) => LogLevels[level] <= LogLevels[reader.level]);
  const isEnabled = (level: LogLevel): boolean => isWritten(level) || isRead(level);
  const log = (level: LogLevel, message: string, given: LogFields = {}): void => {
    if (isWritten(level)) consola[level](lineOf(options, { level, message }, given));
    for (const { level: wanted, format, write, redact } of readers) {
      if (LogLevels[level] > LogLevels[wanted]) continue;
      write(lineOf({ ...options, format }, { level, message }, redact?.(given) ?? given));
    }
  };
  return {
    debug: (message, fields) => log("debug", message, fields),
    info: (message, fields) => log("info", message, fields),
    warn: (message, fields) => log("warn", message, fields),
    error: (message, fields) => log("error", message, fields),
    isEnabled,
    setLevel: (level) => {
      consola.level = LogLevels[level];
    },
    follow: (reader) => {
      readers.add(reader);
      const { format, write } = reader;
      return {
        say: (message) => write(lineOf({ ...options, format }, { level: "info", message }, {})),
        stop: () => void readers.delete(reader),
      };
    },
  };
}

function lineOf(
  { format, now }: LoggerOptions,
  { level, message }: { readonly level: LogLevel; readonly message: string },
  given: LogFields,
): string {
  const time = new Date(now()).toISOString();
  const fields = withoutSecrets(given);
  // In JSON the first three fields are given twice: first for their order, last so that no other field replaces them.
  return format === "json"
    ? printable(JSON.stringify(Object.assign({ time, level, message }, fields, { time, level, message })))
    : textLine({ time, level, message }, fields);
}

function withoutSecrets(fields: LogFields): LogFields {
  return Object.fromEntries(
    Object.entries(fields).map(([name, value]) => [
      name,
      SECRET.test(name) && value !== undefined ? "(secret)" : value,
    ]),
  );
}

function textLine(line: { time: string; level: LogLevel; message: string }, fields: LogFields): string {
  const parts = [line.time, line.level.toUpperCase().padEnd(5), printable(line.message)];
  for (const [name, value] of Object.entries(fields)) {
    if (value === undefined) continue;
    const text = printable(String(value));
    parts.push(`${name}=${/[\s"=]/.test(text) || text === "" ? JSON.stringify(text) : text}`);
  }
  return parts.join(" ");
}
