import {
  parseConfig,
  registrationsOf,
  Settings,
  findConfigFiles,
  withLastValues,
  type Registration,
} from "../../config/consul/index.ts";
import { CommandFailed, UsageError, withErrorContext, type ConsulClient } from "../index.ts";
import { apiCommand } from "./api-command.ts";
import { number, rejected, string, strings, type Command } from "./declaration.ts";
import { argumentText, readTextOf } from "./argument-data.ts";
import { out, printError } from "./output.ts";
import type { Args } from "./args.ts";

const FILES = "definition files, directories of them, or - for standard input";

export const SERVICE_COMMANDS: readonly Command[] = [
  apiCommand({
    name: "services register",
    summary: `Registers services; FILE: ${FILES}`,
    usage: "[FILE...]",
    flags: {
      name: string("without FILE: the name of the service"),
      id: string("without FILE: its ID; the name by default"),
      address: string("without FILE: its address"),
      port: number("without FILE: its port"),
      tag: strings("without FILE: a tag"),
      meta: strings("without FILE: KEY=VALUE, metadata of the service"),
      "tagged-address": strings("without FILE: NAME=HOST:PORT, an address for one kind of clients"),
      kind: rejected(string("proxies and gateways"), "Konsul has no service mesh"),
      socket: rejected(string("a UNIX socket in place of address and port"), "Konsul has only services with a port"),
    },
    run: register,
  }),
  apiCommand({
    name: "services deregister",
    summary: `Deregisters services; FILE: ${FILES}`,
    usage: "[FILE...]",
    flags: { id: string("without FILE: the ID of the service") },
    run: deregister,
  }),
];

async function register(client: ConsulClient, args: Args): Promise<void> {
  const defined = await servicesIn(args.positionals);
  const hasFiles = args.positionals.length > 0;
  if (hasFiles && args.one("name") !== undefined)
    throw new UsageError("Service registration requires arguments or -name, not both.");
  const services = hasFiles ? defined : [serviceOf(args)];
  for (const { name, body } of services) rejectPortInAddress(name, body);
  for (const { name, body } of services) {
    const done = client.done("agent/service/register", { body: JSON.stringify(body) });
    await withErrorContext(`Error registering service ${JSON.stringify(name)}`, done);
    out(`Registered service: ${name}`);
  }
}

/** Clients would treat the port as part of the host name. @throws UsageError */
function rejectPortInAddress(name: string, body: Readonly<Record<string, unknown>>): void {
  const address = Object.entries(body).find(([field]) => field.toLowerCase() === "address")?.[1];
  if (typeof address === "string" && /^(?:[^:]*|\[.*\]):\d+$/.test(address))
    throw new UsageError(
      `The address of service ${name} must not contain a port: ${address}. The port is a field of its own`,
    );
}

/** The service that the flags describe. @throws UsageError */
function serviceOf(args: Args): { readonly name: string; readonly body: Readonly<Record<string, unknown>> } {
  const name = args.one("name") ?? "";
  if (name === "") throw new UsageError("Service registration requires at least one argument or flags: -name=NAME");
  const port = args.one("port");
  const body = {
    Name: name,
    ID: args.one("id"),
    Address: args.one("address"),
    ...(port === undefined ? {} : { Port: Number(port) }),
    Tags: args.all("tag"),
    Meta: mapOf("meta", args.all("meta")),
    TaggedAddresses: addressesOf(args.all("tagged-address")),
  };
  return { name, body };
}

async function deregister(client: ConsulClient, args: Args): Promise<void> {
  const defined = await servicesIn(args.positionals);
  const ids = args.positionals.length > 0 ? defined.map(({ id }) => id) : [args.one("id")];
  for (const id of ids) {
    if (id === undefined) throw new CommandFailed("-id is needed, or a file with services");
    const done = client.done(`agent/service/deregister/${encodeURIComponent(id)}`);
    await withErrorContext(`Error deregistering service ${JSON.stringify(id)}`, done);
    out(`Deregistered service: ${id}`);
  }
}

/** @throws UsageError */
export function mapOf(flag: string, pairs: readonly string[]): Readonly<Record<string, string>> {
  const split = pairs.map((pair) => {
    const at = pair.indexOf("=");
    if (at === -1) throw new UsageError(`-${flag} must be KEY=VALUE, not ${pair}`);
    return [pair.slice(0, at), pair.slice(at + 1)] as const;
  });
  return Object.fromEntries(split);
}

/** @throws UsageError */
function addressesOf(pairs: readonly string[]): Readonly<Record<string, object>> {
  const entries = Object.entries(mapOf("tagged-address", pairs)).map(([name, address]) => {
    const [, host = address, port = "0"] = /^\[?([^\]]+?)\]?:(\d+)$/.exec(address) ?? [];
    return [name, { Address: host, Port: Number(port) }] as const;
  });
  return Object.fromEntries(entries);
}

/** The services in configuration files, in HCL or JSON. @throws CommandFailed, SettingsError */
async function servicesIn(files: readonly string[]): Promise<readonly Registration[]> {
  if (files.length === 0) return [];
  const settings = new Settings();
  const named = files.flatMap((file) => (file === "-" ? [file] : findConfigFiles([file], false).files));
  for (const file of named) {
    const source = file === "-" ? "standard input" : file;
    const text = file === "-" ? argumentText(file) : readTextOf(file);
    const isJson = !file.endsWith(".hcl") && text.trimStart().startsWith("{");
    const { body, warnings } = withLastValues(parseConfig(source, text), source, isJson);
    for (const warning of warnings) printError(warning);
    settings.addFile(source, body);
  }
  const { registrationProblem } = await import("../../agent/index.ts");
  const found = registrationsOf(settings, registrationProblem);
  const defined = found.filter(({ kind }) => kind === "service");
  if (defined.length === 0) throw new CommandFailed(`No service is defined in ${files.join(", ")}`);
  if (defined.length < found.length || settings.names.next().done !== true)
    printError("Only the services in these files count here: other settings and checks are for consul agent");
  return defined;
}
