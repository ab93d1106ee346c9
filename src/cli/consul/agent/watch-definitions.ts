import { isPlainObject, parseDuration, type Plain, type PlainObject } from "../../../base/index.ts";
import { CommandFailed, UsageError } from "../../index.ts";
import { flagKindsOf } from "../declaration.ts";
import { shellArgv } from "../shell.ts";
import { WATCH_FLAGS, watchOf, type Watch } from "../watch-types.ts";
import { parseArgs } from "../args.ts";
import { type Definition, type ObjectShape, type Settings, applyShape } from "../../../config/consul/index.ts";

const SHAPE = {
  type: "string",
  key: "string",
  prefix: "string",
  service: "string",
  tag: "strings",
  passingonly: "boolean",
  state: "string",
  name: "string",
  filter: "string",
  datacenter: "string",
  stale: "boolean",
  token: "string",
  handler_type: "string",
  handler: "string",
  args: "strings",
  http_handler_config: {
    path: "string",
    method: "string",
    timeout: "string",
    header: "any",
    tls_skip_verify: "boolean",
  },
} as const satisfies ObjectShape;

/** A watch from a configuration file, with its handler. */
export interface FileWatch {
  readonly watch: Watch;
  /** Undefined: the file has none. */
  readonly token: string | undefined;
  readonly query: Readonly<Record<string, string>>;
  readonly handler: Handler;
  /** Its file and line, for messages. */
  readonly at: string;
  /** Equal for identical watches. */
  readonly key: string;
}

export type Handler = { readonly kind: "script"; readonly line: readonly string[] } | HttpHandler;

export interface HttpHandler {
  readonly kind: "http";
  readonly url: string;
  readonly method: string;
  readonly timeoutMs: number;
  readonly headers: readonly (readonly [string, string])[];
  readonly isCertificateChecked: boolean;
}

/** @throws CommandFailed that names file and line */
export function watchesOf(settings: Settings): readonly FileWatch[] {
  return settings.definitions("watch").map((definition) => {
    const at = `${definition.file} line ${definition.line}: watch`;
    try {
      return fileWatch(definition, at);
    } catch (cause) {
      if (cause instanceof SyntaxError) throw new CommandFailed(`Error parsing ${definition.file}: ${cause.message}`);
      if (cause instanceof UsageError) throw new CommandFailed(`${at}: ${cause.message}`);
      throw cause;
    }
  });
}

/** @throws SyntaxError, UsageError */
function fileWatch({ body }: Definition, at: string): FileWatch {
  const read = applyShape(body, SHAPE);
  const watch = watchOf(parseArgs(argvOf(read), flagKindsOf(WATCH_FLAGS)));
  const datacenter = textOf(read, "datacenter");
  return {
    watch,
    token: textOf(read, "token"),
    query: {
      ...(datacenter === undefined ? {} : { dc: datacenter }),
      ...(read["stale"] === true ? { stale: "" } : {}),
    },
    handler: handlerOf(read),
    at,
    key: JSON.stringify(read),
  };
}

/** The parameters as the flags of `consul watch`, which have the same names. */
function argvOf(read: PlainObject): readonly string[] {
  return Object.keys(WATCH_FLAGS).flatMap((name) =>
    [read[name] ?? []].flat().map((value) => `-${name}=${typeof value === "object" ? "" : value}`),
  );
}

function handlerOf(read: PlainObject): Handler {
  const kind = textOf(read, "handler_type") ?? "script";
  const [script, args] = [textOf(read, "handler"), textsOf(read["args"])];
  if (kind === "http") return httpHandler(read["http_handler_config"]);
  if (kind !== "script") throw new UsageError(`handler type '${kind}' not recognized: script or http`);
  if ((script === undefined) === (args.length === 0))
    throw new UsageError("needs either args (a command and its arguments) or handler (a shell command line)");
  return { kind, line: script === undefined ? args : shellArgv(script) };
}

function httpHandler(given: Plain | undefined): HttpHandler {
  const config = isPlainObject(given) ? given : {};
  const url = textOf(config, "path") ?? "";
  if (!/^https?:/i.test(url) || !URL.canParse(url))
    throw new UsageError("http_handler_config needs the path of its handler, such as http://localhost:8000/watch");
  const timeout = textOf(config, "timeout") ?? "10s";
  const timeoutMs = parseDuration(timeout);
  if (timeoutMs === undefined) throw new UsageError(`time: invalid duration ${JSON.stringify(timeout)}`);
  const header = config["header"];
  return {
    kind: "http",
    url,
    method: textOf(config, "method") ?? "POST",
    timeoutMs,
    headers: Object.entries(isPlainObject(header) ? header : {}).flatMap(([name, values]) =>
      textsOf(values).map((value) => [name, value] as const),
    ),
    isCertificateChecked: config["tls_skip_verify"] !== true,
  };
}

function textOf(read: PlainObject, name: string): string | undefined {
  const value = read[name];
  return typeof value === "string" && value !== "" ? value : undefined;
}

function textsOf(value: Plain | undefined): readonly string[] {
  return [value ?? []].flat().map((one) => (typeof one === "object" ? "" : String(one)));
}
