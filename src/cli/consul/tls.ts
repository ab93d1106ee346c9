import { existsSync } from "node:fs";
import { isIP } from "node:net";
import { CommandFailed, createCa, issueCertificate, UsageError, writeNewFiles, type Name } from "../index.ts";
import { number, string, strings, boolean, type Command } from "./declaration.ts";
import { out } from "./output.ts";
import type { Args } from "./args.ts";

const DOMAIN = string("the domain of the cluster; consul by default");

export const TLS_COMMANDS: readonly Command[] = [
  {
    name: "tls ca create",
    summary: "Creates a certificate authority (CA) in the current directory",
    usage: "",
    flags: {
      days: number("how long it is valid; 1825 by default"),
      domain: DOMAIN,
      "common-name": string("the CA's common name; Consul Agent CA by default"),
      "cluster-id": string("the ID of the cluster, added to the CA as a URI"),
      "name-constraint": boolean("restricts the CA to localhost and the domain"),
      "additional-name-constraint": strings("with -name-constraint: one more domain"),
    },
    run: createAuthority,
  },
  {
    name: "tls cert create",
    summary: "Creates a certificate signed by the CA in the current directory",
    usage: "",
    flags: {
      server: boolean("for a server"),
      client: boolean("for a client agent"),
      cli: boolean("for CLI users and applications"),
      node: string("with -server: the name of the node"),
      ca: string("the CA certificate; DOMAIN-agent-ca.pem by default"),
      key: string("the CA key; DOMAIN-agent-ca-key.pem by default"),
      days: number("how long it is valid; 365 by default"),
      dc: string("the datacenter; dc1 by default"),
      domain: DOMAIN,
      "additional-dnsname": strings("one more name"),
      "additional-ipaddress": strings("one more IP address"),
    },
    run: createCertificate,
  },
];

const dns = (value: string): Name => ({ type: "dns", value });

async function createAuthority(args: Args): Promise<void> {
  const domain = args.one("domain") ?? "consul";
  const [certificate, key] = [`${domain}-agent-ca.pem`, `${domain}-agent-ca-key.pem`];
  for (const file of [certificate, key]) if (existsSync(file)) throw new CommandFailed(`${file} already exists.`);
  const cluster = args.one("cluster-id") ?? "";
  const made = await createCa({
    name: args.one("common-name") ?? "Consul Agent CA",
    days: Number(args.one("days") ?? "1825"),
    ...(cluster === "" ? {} : { names: [{ type: "url", value: `spiffe://${cluster}.${domain}` }] }),
    ...(args.has("name-constraint")
      ? { domains: [...args.all("additional-name-constraint"), domain, "localhost"] }
      : {}),
  });
  save(made, certificate, key);
}

function save(made: Awaited<ReturnType<typeof createCa>>, certificate: string, key: string): void {
  const files = [
    { path: key, text: made.key, mode: 0o600 },
    { path: certificate, text: made.certificate, mode: 0o644 },
  ];
  writeNewFiles(files, "Run the command in another directory");
  out(`==> Saved ${certificate}\n==> Saved ${key}`);
}

async function createCertificate(args: Args): Promise<void> {
  const kinds = ["server", "client", "cli"].filter((one) => args.has(one));
  const [kind] = kinds;
  if (kind === undefined || kinds.length > 1) throw new UsageError("Please provide either -server, -client, or -cli");
  const [datacenter, domain] = [args.one("dc") ?? "dc1", args.one("domain") ?? "consul"];
  const authority = args.one("ca") ?? `${domain}-agent-ca.pem`;
  const authorityKey = args.one("key") ?? `${domain}-agent-ca-key.pem`;
  const name = `${kind}.${datacenter}.${domain}`;
  const names = namesOf(args, kind, name);
  const [certificate, key] = freeNames(`${datacenter}-${kind}-${domain}`);
  out(`==> Using ${authority} and ${authorityKey}`);
  const days = Number(args.one("days") ?? "365");
  save(await issueCertificate({ name, names, days, authority, authorityKey }), certificate, key);
  if (kind === "server") out("==> Keep this certificate on servers: its owner can join the cluster as a server");
}

/** @throws UsageError */
function namesOf(args: Args, kind: string, name: string): readonly Name[] {
  const node = args.one("node") ?? "";
  if (node !== "" && kind !== "server") throw new UsageError("-node requires -server");
  const addresses = args.all("additional-ipaddress").map((one) => one.trim());
  const wrong = addresses.find((one) => isIP(one) === 0);
  if (wrong !== undefined) throw new UsageError(`-additional-ipaddress must be an IP address, not ${wrong}`);
  return [
    ...args.all("additional-dnsname").map((one) => dns(one.trim())),
    ...(node === "" ? [] : [dns(`${node}.${name}`)]),
    dns(name),
    dns("localhost"),
    ...[...addresses, ...(kind === "cli" ? [] : ["127.0.0.1"])].map((value): Name => ({ type: "ip", value })),
  ];
}

/** File names with the first unused number. */
function freeNames(begin: string): readonly [certificate: string, key: string] {
  for (let at = 0; ; at += 1) {
    const [certificate, key] = [`${begin}-${at}.pem`, `${begin}-${at}-key.pem`];
    if (!existsSync(certificate) && !existsSync(key)) return [certificate, key];
  }
}
