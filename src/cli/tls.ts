import { isIP } from "node:net";
import { join } from "node:path";
import { createCa, issueCertificate, type Name } from "./certificates.ts";
import type { ParsedArgs } from "./command.ts";
import { UsageError } from "./errors.ts";
import { writeNewFiles } from "./new-files.ts";
import { say } from "./terminal/messages.ts";
import { printResult } from "./terminal/output.ts";

function daysOf(args: ParsedArgs, standard: number): number {
  const given = args.one("days");
  if (given === undefined) return standard;
  if (/^\d{1,5}$/.test(given) && Number(given) > 0) return Number(given);
  throw new UsageError(`--days must be a whole number from 1 to 99999: it is "${given}"`);
}

function showFiles(args: ParsedArgs, certificate: string, key: string): number {
  return printResult(args, { certificate, key }, { text: `${certificate}\n${key}` });
}

export async function caCreate(args: ParsedArgs): Promise<number> {
  const folder = args.one("out") ?? ".";
  const made = await createCa({ name: args.one("name") ?? "Konsul CA", days: daysOf(args, 3650) });
  const [certPath, keyPath] = [join(folder, "konsul-ca.pem"), join(folder, "konsul-ca-key.pem")];
  save(made, certPath, keyPath);
  showFiles(args, certPath, keyPath);
  say.info("Keep this key away from the nodes: its owner can make certificates for this cluster");
  return 0;
}

export async function certCreate(args: ParsedArgs): Promise<number> {
  const folder = args.one("out") ?? ".";
  const node = args.one("node") ?? "";
  if (!/^[A-Za-z0-9._-]{1,64}$/.test(node)) {
    throw new UsageError("--node must be the id of the node: 1 to 64 of the characters A-Z a-z 0-9 . _ -");
  }
  const made = await issueCertificate({
    name: node,
    names: namesOf(args, node),
    days: daysOf(args, 365),
    authority: args.one("ca") ?? "konsul-ca.pem",
    authorityKey: args.one("ca-key") ?? "konsul-ca-key.pem",
  });
  const [certPath, keyPath] = [join(folder, `${node}.pem`), join(folder, `${node}-key.pem`)];
  save(made, certPath, keyPath);
  return showFiles(args, certPath, keyPath);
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
  writeNewFiles(files, "Name another folder with --out");
}

/** The node, every --host, and with --cluster any node of that cluster; with --agent its machines alone. */
function namesOf(args: ParsedArgs, node: string): readonly Name[] {
  const hosts = args.flags.get("host") ?? ["127.0.0.1", "localhost"];
  for (const host of hosts) {
    // A text of digits and dots must be a valid address.
    if (isIP(host) > 0 || (/^[\w.*-]{1,253}$/.test(host) && !/^[\d.]+$/.test(host))) continue;
    throw new UsageError(`--host must be a name or an address, without a port: it is "${host}"`);
  }
  const cluster = args.one("cluster");
  if (cluster !== undefined && !/^[\w.-]{1,64}$/.test(cluster))
    throw new UsageError("--cluster must be a cluster's id");
  const isOfMachines = args.has("agent");
  if (isOfMachines && cluster === undefined) throw new UsageError("--agent needs the cluster's id: --cluster ID");
  return [
    { type: "dns", value: node },
    ...hosts.map((value) => ({ type: isIP(value) > 0 ? ("ip" as const) : ("dns" as const), value })),
    ...(cluster === undefined
      ? []
      : [{ type: "url" as const, value: `konsul://${cluster}/${isOfMachines ? "agent" : "peer"}` }]),
  ];
}
