import { readFileSync, writeFileSync } from "node:fs";
import type { Host, Hosts } from "./hosts.ts";

/** Creates an operator's own CA, and a certificate for each of these hosts. Returns the path of the CA's certificate. */
export async function createCertificates(hosts: Hosts, holders: readonly Host[]): Promise<string> {
  const ca = "--ca ca/konsul-ca.pem --ca-key ca/konsul-ca-key.pem --out certs";
  const creates = holders.map(({ name, address }) => `konsul tls cert create --node ${name} --host ${address} ${ca}`);
  await hosts.shell(["konsul tls ca create --out ca", ...creates].join("; "));
  return hosts.path("ca/konsul-ca.pem");
}

export function certificateOf(hosts: Hosts, { name }: Host): { cert_file: string; key_file: string } {
  return { cert_file: hosts.path(`certs/${name}.pem`), key_file: hosts.path(`certs/${name}-key.pem`) };
}

/** Writes a configuration file for this host, with the `auto_tls` section of the file `automatic`. Returns its path. */
export function writeConfig(hosts: Hosts, host: Host, settings: object, automatic?: string): string {
  const lines = Object.entries(settings).map(([key, value]) => `${key}: ${JSON.stringify(value)}`);
  const section = automatic === undefined ? [] : readFileSync(automatic, "utf8").match(/^auto_tls:[\s\S]*/m);
  const file = hosts.path(`${host.name}.yaml`);
  writeFileSync(file, [...lines, ...section].join("\n"));
  return file;
}
