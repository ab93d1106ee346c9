import { readdirSync } from "node:fs";
import { join } from "node:path";
import { ANY_ANCHOR, truthOf } from "../../base/index.ts";
import type { Credentials } from "../../client/index.ts";
import { readCertificates, readPrivateKey } from "../../config/index.ts";
import { checkToken } from "../agent-api/connection.ts";
import { readCredential, tokenInFile } from "../agent-api/credential-files.ts";
import { RenewedTls } from "../agent-api/renewed-tls.ts";
import { RenewedToken } from "../agent-api/renewed-token.ts";
import { readOrFail, UsageError } from "../errors.ts";

export const DEFAULT_ADDRESS = "127.0.0.1:8500";

/** The environment variables of Consul's CLI. */
export const VARIABLES = [
  "HTTP_ADDR",
  "HTTP_SSL",
  "HTTP_SSL_VERIFY",
  "HTTP_AUTH",
  "HTTP_TOKEN",
  "HTTP_TOKEN_FILE",
  "CACERT",
  "CAPATH",
  "CLIENT_CERT",
  "CLIENT_KEY",
  "TLS_SERVER_NAME",
  "NAMESPACE",
  "PARTITION",
].map((name) => `CONSUL_${name}`);

/** The address of an API, and the credentials for it. */
export interface Target {
  /** A URL, or `unix://PATH`. */
  readonly address: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly token?: Credentials | undefined;
  readonly tls: RenewedTls | Bun.TLSOptions;
  readonly query: Readonly<Record<string, string>>;
}

/** The connection flags, by their names in Consul. */
export interface TargetFlags {
  one(flag: string): string | undefined;
  has(flag: string): boolean;
}

/** The value of a flag, or else of its environment variable. */
interface Given {
  readonly value: string;
  /** The name of the flag or variable. */
  readonly source: string;
}

/** The target that the flags and the variables of Consul name. @throws CommandFailed, UsageError */
export function targetOf(
  flags: TargetFlags,
  environment: NodeJS.ProcessEnv = process.env,
): Target & { readonly tls: RenewedTls } {
  const variable = (name: string): string | undefined => {
    const value = environment[`CONSUL_${name}`]?.trim() ?? "";
    return value === "" ? undefined : value;
  };
  const given = (flag: string, name: string): Given | undefined => {
    const own = flags.one(flag);
    if (own !== undefined) return { value: own, source: `-${flag}` };
    const value = variable(name);
    return value === undefined ? undefined : { value, source: `CONSUL_${name}` };
  };
  const isOn = (name: string, defaultValue: boolean): boolean => {
    const value = variable(name);
    const isTrue = value === undefined ? defaultValue : truthOf(value);
    if (isTrue === undefined) throw new UsageError(`CONSUL_${name} must be true or false: it is "${value}"`);
    return isTrue;
  };
  const isSecure = isOn("HTTP_SSL", false);
  const address = given("http-addr", "HTTP_ADDR")?.value ?? DEFAULT_ADDRESS;
  const token = tokenOf(flags, given);
  const login = variable("HTTP_AUTH");
  const datacenter = flags.one("datacenter");
  const [namespace, partition] = [given("namespace", "NAMESPACE"), given("partition", "PARTITION")];
  const rejectUnauthorized = isOn("HTTP_SSL_VERIFY", true);
  const source = given("client-cert", "CLIENT_CERT")?.value ?? "";
  return {
    address: address.includes("://") ? address : `${isSecure ? "https" : "http"}://${address}`,
    headers: login === undefined ? {} : { Authorization: `Basic ${Buffer.from(login).toString("base64")}` },
    token,
    tls: new RenewedTls(() => ({ ...tlsOf(given), rejectUnauthorized }), source),
    query: {
      ...(datacenter === undefined ? {} : { dc: datacenter }),
      ...(flags.has("stale") ? { stale: "" } : {}),
      // Konsul rejects all but the default namespace and partition.
      ...(namespace === undefined ? {} : { ns: namespace.value }),
      ...(partition === undefined ? {} : { partition: partition.value }),
    },
  };
}

type Find = (flag: string, name: string) => Given | undefined;

function tokenOf(flags: TargetFlags, given: Find): RenewedToken | undefined {
  const file = flags.one("token") !== undefined ? undefined : given("token-file", "HTTP_TOKEN_FILE");
  if (file !== undefined) return tokenInFile(file.value, file.source);
  const token = given("token", "HTTP_TOKEN");
  if (token === undefined || token.value === "") return undefined;
  return RenewedToken.fixed(checkToken(token.value, token.source));
}

function tlsOf(given: Find): Bun.TLSOptions {
  const authorities = caCertificatesOf(given);
  const cert = given("client-cert", "CLIENT_CERT");
  const key = given("client-key", "CLIENT_KEY");
  const serverName = given("tls-server-name", "TLS_SERVER_NAME");
  return {
    ...(authorities.length === 0 ? {} : { ca: [...authorities], ...ANY_ANCHOR }),
    ...(cert === undefined ? {} : { cert: readCredential(cert.value, cert.source, readCertificates) }),
    ...(key === undefined ? {} : { key: readCredential(key.value, key.source, readPrivateKey) }),
    ...(serverName === undefined ? {} : { serverName: serverName.value }),
  };
}

/** The certificates of one file, or of all files in a directory. */
function caCertificatesOf(given: Find): readonly string[] {
  const file = given("ca-file", "CACERT");
  if (file !== undefined) return [readCredential(file.value, file.source, readCertificates)];
  const directory = given("ca-path", "CAPATH");
  if (directory === undefined) return [];
  const names = readOrFail(directory.value, () => readdirSync(directory.value));
  return names.map((name) => readCredential(join(directory.value, name), directory.source, readCertificates));
}
