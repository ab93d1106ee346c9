import { isIP } from "node:net";
import { join } from "node:path";
import { createCa, type ManualSubject, type Name } from "../pki/index.ts";
import { issueCertificate } from "./certificates.ts";
import type { ParsedArgs } from "./command.ts";
import { UsageError } from "./errors.ts";
import { writeNewFiles } from "./new-files.ts";
import { say } from "./terminal/messages.ts";
import { printResult } from "./terminal/output.ts";

function daysOf(args: ParsedArgs, defaultDays: number): number {
  const given = args.one("days");
  if (given === undefined) return defaultDays;
  if (/^\d{1,5}$/.test(given) && Number(given) > 0) return Number(given);
  throw new UsageError(`--days must be a whole number from 1 to 99999: it is "${given}"`);
}

function showFiles(args: ParsedArgs, certificate: string, key: string): number {
  return printResult(args, { certificate, key }, { text: `${certificate}\n${key}` });
}

export async function caCreate(args: ParsedArgs): Promise<number> {
  const directory = args.one("out") ?? ".";
  const pair = await createCa({ name: args.one("name") ?? "Konsul CA", days: daysOf(args, 3650) });
  const [certPath, keyPath] = [join(directory, "konsul-ca.pem"), join(directory, "konsul-ca-key.pem")];
  save(pair, certPath, keyPath);
  showFiles(args, certPath, keyPath);
  say.info("Keep the CA key off the cluster's machines: anyone who has it can issue certificates of this CA");
  return 0;
}

export async function certCreate(args: ParsedArgs): Promise<number> {
  const directory = args.one("out") ?? ".";
  const subject = args.one("client") === undefined ? nodeOf(args) : clientOf(args);
  const pair = await issueCertificate({
    ...subject,
    days: daysOf(args, 365),
    authority: args.one("ca") ?? "konsul-ca.pem",
    authorityKey: args.one("ca-key") ?? "konsul-ca-key.pem",
  });
  const [certPath, keyPath] = [join(directory, `${subject.name}.pem`), join(directory, `${subject.name}-key.pem`)];
  save(pair, certPath, keyPath);
  return showFiles(args, certPath, keyPath);
}

function nodeOf(args: ParsedArgs): Omit<ManualSubject, "days"> {
  const name = nameOf(args, "node", "the node's ID");
  return { name, names: namesOf(args, name) };
}

function clientOf(args: ParsedArgs): Omit<ManualSubject, "days"> {
  const ofAgents = ["node", "host", "cluster", "agent"].find((flag) => args.has(flag));
  if (ofAgents !== undefined) throw new UsageError(`--${ofAgents} is for an agent's certificate, and not for --client`);
  return { name: nameOf(args, "client", "the client's name"), isClientOnly: true };
}

function nameOf(args: ParsedArgs, flag: string, what: string): string {
  const name = args.one(flag) ?? "";
  if (/^[A-Za-z0-9._-]{1,64}$/.test(name)) return name;
  throw new UsageError(`--${flag} must be ${what}: 1 to 64 of the characters A-Z a-z 0-9 . _ -`);
}

function save(
  { certificate, key }: Awaited<ReturnType<typeof issueCertificate>>,
  certPath: string,
  keyPath: string,
): void {
  const files = [
    { path: keyPath, text: key, mode: 0o600 },
    { path: certPath, text: certificate, mode: 0o644 },
  ];
  writeNewFiles(files, "Choose another directory with --out");
}

/**
 * The node ID and every --host. --cluster adds a URI that is valid for any peer, or with --agent only for client
 * agents.
 */
function namesOf(args: ParsedArgs, node: string): readonly Name[] {
  const hosts = args.flags.get("host") ?? ["127.0.0.1", "localhost"];
  for (const host of hosts) {
    // A text of digits and dots must be a valid address.
    if (isIP(host) > 0 || (/^[\w.*-]{1,253}$/.test(host) && !/^[\d.]+$/.test(host))) continue;
    throw new UsageError(`--host must be a name or an address, without a port: it is "${host}"`);
  }
  const cluster = args.one("cluster");
  if (cluster !== undefined && !/^[\w.-]{1,64}$/.test(cluster)) throw new UsageError("--cluster must be a cluster ID");
  const isForClientAgents = args.has("agent");
  if (isForClientAgents && cluster === undefined) throw new UsageError("--agent needs the cluster's ID: --cluster ID");
  return [
    { type: "dns", value: node },
    ...hosts.map((value) => ({ type: isIP(value) > 0 ? ("ip" as const) : ("dns" as const), value })),
    ...(cluster === undefined
      ? []
      : [{ type: "url" as const, value: `konsul://${cluster}/${isForClientAgents ? "agent" : "peer"}` }]),
  ];
}
