import { existsSync } from "node:fs";
import { isIP } from "node:net";
import { CommandFailed, createCa, issueCertificate, UsageError, writeNewFiles, type Name } from "../index.ts";
import { number, text, texts, truth, type Command } from "./declaration.ts";
import { out } from "./output.ts";
import type { Words } from "./words.ts";

const DOMAIN = text("the domain of the cluster; consul by default");

export const TLS_COMMANDS: readonly Command[] = [
  {
    name: "tls ca create",
    summary: "Creates a certificate authority (CA) in the current directory",
    takes: "",
    flags: {
      days: number("how long it is valid; 1825 by default"),
      domain: DOMAIN,
      "common-name": text("the CA's common name; Consul Agent CA by default"),
      "cluster-id": text("the ID of the cluster, added to the CA as a URI"),
      "name-constraint": truth("restricts the CA to localhost and the domain"),
      "additional-name-constraint": texts("with -name-constraint: one more domain"),
    },
    run: createAuthority,
  },
  {
    name: "tls cert create",
    summary: "Creates a certificate signed by the CA in the current directory",
    takes: "",
    flags: {
      server: truth("for a server"),
      client: truth("for a client agent"),
      cli: truth("for CLI users and applications"),
      node: text("with -server: the name of the node"),
      ca: text("the CA certificate; DOMAIN-agent-ca.pem by default"),
      key: text("the CA key; DOMAIN-agent-ca-key.pem by default"),
      days: number("how long it is valid; 365 by default"),
      dc: text("the datacenter; dc1 by default"),
      domain: DOMAIN,
      "additional-dnsname": texts("one more name"),
      "additional-ipaddress": texts("one more IP address"),
    },
    run: createCertificate,
  },
];

const dns = (value: string): Name => ({ type: "dns", value });

async function createAuthority(words: Words): Promise<void> {
  const domain = words.one("domain") ?? "consul";
  const [certificate, key] = [`${domain}-agent-ca.pem`, `${domain}-agent-ca-key.pem`];
  for (const file of [certificate, key]) if (existsSync(file)) throw new CommandFailed(`${file} already exists.`);
  const cluster = words.one("cluster-id") ?? "";
  const made = await createCa({
    name: words.one("common-name") ?? "Consul Agent CA",
    days: Number(words.one("days") ?? "1825"),
    ...(cluster === "" ? {} : { names: [{ type: "url", value: `spiffe://${cluster}.${domain}` }] }),
    ...(words.has("name-constraint")
      ? { domains: [...words.all("additional-name-constraint"), domain, "localhost"] }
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

async function createCertificate(words: Words): Promise<void> {
  const kinds = ["server", "client", "cli"].filter((one) => words.has(one));
  const [kind] = kinds;
  if (kind === undefined || kinds.length > 1) throw new UsageError("Please provide either -server, -client, or -cli");
  const [datacenter, domain] = [words.one("dc") ?? "dc1", words.one("domain") ?? "consul"];
  const authority = words.one("ca") ?? `${domain}-agent-ca.pem`;
  const authorityKey = words.one("key") ?? `${domain}-agent-ca-key.pem`;
  const name = `${kind}.${datacenter}.${domain}`;
  const names = namesOf(words, kind, name);
  const [certificate, key] = freeNames(`${datacenter}-${kind}-${domain}`);
  out(`==> Using ${authority} and ${authorityKey}`);
  const days = Number(words.one("days") ?? "365");
  save(await issueCertificate({ name, names, days, authority, authorityKey }), certificate, key);
  if (kind === "server") out("==> Keep this certificate on servers: its owner can join the cluster as a server");
}

/** @throws UsageError */
function namesOf(words: Words, kind: string, name: string): readonly Name[] {
  const node = words.one("node") ?? "";
  if (node !== "" && kind !== "server") throw new UsageError("-node requires -server");
  const addresses = words.all("additional-ipaddress").map((one) => one.trim());
  const wrong = addresses.find((one) => isIP(one) === 0);
  if (wrong !== undefined) throw new UsageError(`-additional-ipaddress must be an IP address, not ${wrong}`);
  return [
    ...words.all("additional-dnsname").map((one) => dns(one.trim())),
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
