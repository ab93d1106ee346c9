import { statSync } from "node:fs";
import { ANY_ANCHOR, messageOf, type Result } from "../../base/index.ts";
import { isValidToken, parseAddresses } from "../../client/index.ts";
import {
  certificatesIn,
  parseDuration,
  readCertificates,
  readPrivateKey,
  readSingleToken,
} from "../../config/index.ts";
import type { ParsedArgs } from "../command.ts";
import { UsageError, valueOrFail } from "../errors.ts";
import { inputPath } from "../input.ts";
import type { ClientCertificate } from "./client-certificate.ts";

/** How to reach an agent, from the common flags and their environment variables. */
export interface Connection {
  /** Tried in this order until one responds. */
  readonly addresses: readonly string[];
  readonly token: string | undefined;
  /** Undefined: the agent's own. */
  readonly datacenter: string | undefined;
  /** Maximum wait for a response, or for a leader. */
  readonly timeoutMs: number;
  readonly tls: { readonly ca?: string; readonly cert?: string; readonly key?: string };
  readonly certificate: ClientCertificate | undefined;
  readonly serverName: string | undefined;
}

const TLS_FILES = [
  { option: "ca", flag: "ca-cert", variable: "KONSUL_CA_CERT", read: readCertificates },
  { option: "cert", flag: "client-cert", variable: "KONSUL_CLIENT_CERT", read: readCertificates },
  { option: "key", flag: "client-key", variable: "KONSUL_CLIENT_KEY", read: readPrivateKey },
] as const;

/** @throws UsageError and CommandFailed */
export function connectionOf(args: ParsedArgs): Connection {
  const timeout = parseDuration(args.one("timeout") ?? "10s");
  if (!timeout.ok) throw new UsageError(`--timeout ${timeout.error}: it is "${args.one("timeout") ?? ""}"`);
  const datacenter = args.one("datacenter");
  // An unset shell variable must not select the local data.
  if (datacenter === "") throw new UsageError("--datacenter must not be empty");
  const addresses = addressesOf(args);
  const token = tokenOf(args);
  const tls = tlsOf(args);
  const source = args.one("client-cert") ?? `${process.env["KONSUL_CLIENT_CERT"]} (KONSUL_CLIENT_CERT)`;
  return {
    datacenter,
    addresses,
    token,
    timeoutMs: timeout.value,
    tls,
    certificate: tls.cert === undefined ? undefined : { pem: tls.cert, source },
    serverName: args.one("tls-server-name"),
  };
}

/** With a CA or a client certificate, an address without a scheme is HTTPS: the token must not travel in clear text. @throws UsageError */
export function addressesOf(args: ParsedArgs): readonly string[] {
  const list = args.one("http-addr") ?? process.env["KONSUL_HTTP_ADDR"] ?? "";
  const hasTls = TLS_FILES.some(({ flag, variable }) => (args.one(flag) ?? process.env[variable] ?? "") !== "");
  try {
    return parseAddresses(list, "--http-addr", hasTls ? "https" : "http");
  } catch (cause) {
    throw new UsageError(messageOf(cause));
  }
}

function tokenOf(args: ParsedArgs): string | undefined {
  const file = args.one("token-file");
  if (file === undefined || args.has("token")) {
    const token = args.one("token") ?? process.env["KONSUL_TOKEN"]?.trim();
    return token === undefined ? undefined : checkToken(token, args.has("token") ? "--token" : "KONSUL_TOKEN");
  }
  return readOnce(file, "--token-file", readSingleToken);
}

/** By source and path. A command may connect several times, but a pipe can be read only once. */
const piped = new Map<string, string>();

/** @throws CommandFailed */
function readOnce(
  given: string,
  source: string,
  read: (path: string, source: string) => Result<string, string>,
): string {
  const path = inputPath(given);
  const key = `${source} ${path}`;
  const content = piped.get(key) ?? valueOrFail(read(path, source));
  if (statSync(path, { throwIfNoEntry: false })?.isFile() !== true) piped.set(key, content);
  return content;
}

/** @throws UsageError */
export function checkToken(token: string, source: string): string {
  if (isValidToken(token)) return token;
  throw new UsageError(`${source} must be a token of visible ASCII characters`);
}

function tlsOf(args: ParsedArgs): Connection["tls"] {
  const files = TLS_FILES.flatMap(({ option, flag, variable, read }) => {
    const [given, source] =
      args.one(flag) === undefined ? [process.env[variable], variable] : [args.one(flag), `--${flag}`];
    if (given === undefined || given === "") return [];
    const isText = given.includes("-----BEGIN");
    if (isText && option !== "ca") throw new UsageError(`${source} must name a file: it holds PEM text`);
    return [[option, isText ? valueOrFail(certificatesIn(given, source)) : readOnce(given, source, read)] as const];
  });
  const tls: Connection["tls"] = Object.fromEntries(files);
  if ((tls.cert === undefined) !== (tls.key === undefined))
    throw new UsageError("--client-cert and --client-key must be used together");
  return tls.ca === undefined ? tls : { ...tls, ...ANY_ANCHOR };
}
