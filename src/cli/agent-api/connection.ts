import { messageOf } from "../../base/index.ts";
import { isValidToken, parseAddresses } from "../../client/index.ts";
import { parseDuration, readCertificates, readPrivateKey, readSingleToken } from "../../config/index.ts";
import type { Call } from "../command.ts";
import { fromFile, UsageError } from "../failures.ts";
import { pathOf } from "../given.ts";

/** How an agent is reached, as the common flags and their variables say. */
export interface Connection {
  /** Asked in this order until one answers. */
  readonly addresses: readonly string[];
  readonly token: string | undefined;
  /** Longest wait for an answer, and for a leader. */
  readonly timeoutMs: number;
  readonly tls: { readonly ca?: string; readonly cert?: string; readonly key?: string };
  readonly serverName: string | undefined;
}

const TLS_FILES = [
  { option: "ca", flag: "ca-cert", variable: "KONSUL_CA_CERT", read: readCertificates },
  { option: "cert", flag: "client-cert", variable: "KONSUL_CLIENT_CERT", read: readCertificates },
  { option: "key", flag: "client-key", variable: "KONSUL_CLIENT_KEY", read: readPrivateKey },
] as const;

/** @throws UsageError and CommandFailed */
export function connectionOf(call: Call): Connection {
  const timeout = parseDuration(call.one("timeout") ?? "10s");
  if (!timeout.ok) throw new UsageError(`--timeout ${timeout.error}: it is "${call.one("timeout") ?? ""}"`);
  return {
    addresses: addressesOf(call.one("http-addr") ?? process.env["KONSUL_HTTP_ADDR"] ?? ""),
    token: tokenOf(call),
    timeoutMs: timeout.value,
    tls: tlsOf(call),
    serverName: call.one("tls-server-name"),
  };
}

/** @throws UsageError */
export function addressesOf(list: string): readonly string[] {
  try {
    return parseAddresses(list, "--http-addr");
  } catch (cause) {
    throw new UsageError(messageOf(cause));
  }
}

function tokenOf(call: Call): string | undefined {
  const file = call.one("token-file");
  if (file === undefined || call.has("token")) {
    const token = call.one("token") ?? process.env["KONSUL_TOKEN"]?.trim();
    return token === undefined ? undefined : checkToken(token, call.has("token") ? "--token" : "KONSUL_TOKEN");
  }
  return fromFile(readSingleToken(pathOf(file), "--token-file"));
}

/** @throws UsageError */
export function checkToken(token: string, source: string): string {
  if (isValidToken(token)) return token;
  throw new UsageError(`${source} must be a token of visible ASCII characters`);
}

function tlsOf(call: Call): Connection["tls"] {
  const files = TLS_FILES.flatMap(({ option, flag, variable, read }) => {
    const [file, source] =
      call.one(flag) === undefined ? [process.env[variable], variable] : [call.one(flag), `--${flag}`];
    return file === undefined || file === "" ? [] : [[option, fromFile(read(pathOf(file), source))] as const];
  });
  const tls: Connection["tls"] = Object.fromEntries(files);
  if ((tls.cert === undefined) !== (tls.key === undefined))
    throw new UsageError("--client-cert and --client-key belong together: give both");
  return tls;
}
