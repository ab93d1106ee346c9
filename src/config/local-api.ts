import { truthOf } from "../base/index.ts";
import type { Environment } from "./environment.ts";
import { collectRawValues } from "./sources.ts";

const DEFAULT_PORT = "8888";

export interface LocalApi {
  /** HOST:PORT. */
  readonly address: string;
  /** A path or PEM text. Empty: the configuration names none. */
  readonly ca: string;
}

/**
 * The API of an agent with this configuration, if it has HTTPS on the default port of a loopback address. The rest is
 * not validated: the agent may have flags and variables that the caller lacks.
 */
export function localHttpsApi(
  file: { readonly name: string; readonly text: string },
  environment: Environment,
): LocalApi | undefined {
  // Parsing takes milliseconds, which a client agent's host is spared.
  if (!/(?<![\w.])tls["']?\s*[:.]/.test(file.text.replaceAll(/^\s*#.*$/gm, ""))) return undefined;
  const { values } = collectRawValues({ flags: new Map(), environment, file });
  const textOf = (key: string): string => values.get(key)?.texts.join("") ?? "";
  const isHttps = values.has("tls.enabled") ? truthOf(textOf("tls.enabled")) === true : textOf("tls.cert_file") !== "";
  if (!isHttps || !["", DEFAULT_PORT].includes(textOf("port"))) return undefined;
  const hosts = values.get("host")?.texts ?? ["127.0.0.1"];
  const host = hosts.some((one) => ["0.0.0.0", "::", "[::]", "localhost", "127.0.0.1"].includes(one))
    ? "127.0.0.1"
    : hosts.find((one) => one.startsWith("127."));
  const ca = textOf(textOf("tls.cert_file") === "" ? "auto_tls.ca" : "tls.ca_file");
  return host === undefined ? undefined : { address: `${host}:${DEFAULT_PORT}`, ca };
}
