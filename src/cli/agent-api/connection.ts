import { ANY_ANCHOR, messageOf } from "../../base/index.ts";
import { isValidToken, parseAddresses } from "../../client/index.ts";
import { certificatesIn, parseDuration, readCertificates, readPrivateKey } from "../../config/index.ts";
import type { ParsedArgs } from "../command.ts";
import { UsageError, valueOrFail } from "../errors.ts";
import { inputPath } from "../input.ts";
import { readCredential, tokenInFile } from "./credential-files.ts";
import { RenewedTls } from "./renewed-tls.ts";
import { RenewedToken } from "./renewed-token.ts";

/** How to reach an agent, from the common flags and their environment variables. */
export interface Connection {
  /** Tried in this order until one responds. */
  readonly addresses: readonly string[];
  /** The token of a flag or a variable. Without one, a saved login applies. */
  readonly token: RenewedToken | undefined;
  /** Undefined: the agent's own. */
  readonly datacenter: string | undefined;
  /** Maximum wait for a response, or for a leader. */
  readonly timeoutMs: number;
  readonly tls: RenewedTls;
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
  const source = args.one("client-cert") ?? `${process.env["KONSUL_CLIENT_CERT"]} (KONSUL_CLIENT_CERT)`;
  return { datacenter, addresses, token, timeoutMs: timeout.value, tls: new RenewedTls(() => tlsOf(args), source) };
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

function tokenOf(args: ParsedArgs): RenewedToken | undefined {
  const file = args.one("token-file");
  if (file !== undefined && !args.has("token")) return tokenInFile(inputPath(file), "--token-file");
  const token = args.one("token") ?? process.env["KONSUL_TOKEN"]?.trim();
  if (token === undefined) return undefined;
  return RenewedToken.fixed(checkToken(token, args.has("token") ? "--token" : "KONSUL_TOKEN"));
}

/** @throws UsageError */
export function checkToken(token: string, source: string): string {
  if (isValidToken(token)) return token;
  throw new UsageError(`${source} must be a token of visible ASCII characters`);
}

function tlsOf(args: ParsedArgs): Bun.TLSOptions {
  const files = TLS_FILES.flatMap(({ option, flag, variable, read }) => {
    const [given, source] =
      args.one(flag) === undefined ? [process.env[variable], variable] : [args.one(flag), `--${flag}`];
    if (given === undefined || given === "") return [];
    const isText = given.includes("-----BEGIN");
    if (isText && option !== "ca") throw new UsageError(`${source} must name a file: it holds PEM text`);
    const pem = isText ? valueOrFail(certificatesIn(given, source)) : readCredential(inputPath(given), source, read);
    return [[option, pem] as const];
  });
  const tls: Bun.TLSOptions = Object.fromEntries(files);
  if ((tls.cert === undefined) !== (tls.key === undefined))
    throw new UsageError("--client-cert and --client-key must be used together");
  const serverName = args.one("tls-server-name");
  return { ...tls, ...(tls.ca !== undefined && ANY_ANCHOR), ...(serverName !== undefined && { serverName }) };
}
