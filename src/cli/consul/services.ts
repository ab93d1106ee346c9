import {
  parsed,
  readHclFile,
  registrationsOf,
  Settings,
  settingsFiles,
  type Registration,
} from "../../config/consul/index.ts";
import { CommandFailed, UsageError, withErrorContext, type ConsulClient } from "../index.ts";
import { asking } from "./asking.ts";
import { number, refused, text, texts, type Command } from "./declaration.ts";
import { givenText } from "./given.ts";
import { out, problem } from "./output.ts";
import type { Words } from "./words.ts";

const FILES = "definition files, directories of them, or - for standard input";

export const SERVICE_COMMANDS: readonly Command[] = [
  asking({
    name: "services register",
    summary: `Registers services; FILE: ${FILES}`,
    takes: "[FILE...]",
    flags: {
      name: text("without FILE: the name of the service"),
      id: text("without FILE: its ID; the name by default"),
      address: text("without FILE: its address"),
      port: number("without FILE: its port"),
      tag: texts("without FILE: a tag"),
      meta: texts("without FILE: KEY=VALUE, metadata of the service"),
      "tagged-address": texts("without FILE: NAME=HOST:PORT, an address for one kind of clients"),
      kind: refused(text("proxies and gateways"), "Konsul has no service mesh"),
      socket: refused(text("a UNIX socket in place of address and port"), "Konsul has only services with a port"),
    },
    run: register,
  }),
  asking({
    name: "services deregister",
    summary: `Deregisters services; FILE: ${FILES}`,
    takes: "[FILE...]",
    flags: { id: text("without FILE: the ID of the service") },
    run: deregister,
  }),
];

async function register(client: ConsulClient, words: Words): Promise<void> {
  const defined = await servicesIn(words.positions);
  const hasFiles = words.positions.length > 0;
  if (hasFiles && words.one("name") !== undefined)
    throw new UsageError("Service registration requires arguments or -name, not both.");
  const services = hasFiles ? defined : [serviceOf(words)];
  for (const { name, body } of services) refusePort(name, body);
  for (const { name, body } of services) {
    const done = client.done("agent/service/register", { body: JSON.stringify(body) });
    await withErrorContext(`Error registering service ${JSON.stringify(name)}`, done);
    out(`Registered service: ${name}`);
  }
}

/** Clients would treat the port as part of the host name. @throws UsageError */
function refusePort(name: string, body: Readonly<Record<string, unknown>>): void {
  const address = Object.entries(body).find(([field]) => field.toLowerCase() === "address")?.[1];
  if (typeof address === "string" && /^(?:[^:]*|\[.*\]):\d+$/.test(address))
    throw new UsageError(
      `The address of service ${name} must not contain a port: ${address}. The port is a field of its own`,
    );
}

/** The service that the flags describe. @throws UsageError */
function serviceOf(words: Words): { readonly name: string; readonly body: Readonly<Record<string, unknown>> } {
  const name = words.one("name") ?? "";
  if (name === "") throw new UsageError("Service registration requires at least one argument or flags: -name=NAME");
  const port = words.one("port");
  const body = {
    Name: name,
    ID: words.one("id"),
    Address: words.one("address"),
    ...(port === undefined ? {} : { Port: Number(port) }),
    Tags: words.all("tag"),
    Meta: mapOf("meta", words.all("meta")),
    TaggedAddresses: addressesOf(words.all("tagged-address")),
  };
  return { name, body };
}

async function deregister(client: ConsulClient, words: Words): Promise<void> {
  const defined = await servicesIn(words.positions);
  const ids = words.positions.length > 0 ? defined.map(({ id }) => id) : [words.one("id")];
  for (const id of ids) {
    if (id === undefined) throw new CommandFailed("-id is needed, or a file with services");
    const done = client.done(`agent/service/deregister/${encodeURIComponent(id)}`);
    await withErrorContext(`Error deregistering service ${JSON.stringify(id)}`, done);
    out(`Deregistered service: ${id}`);
  }
}

/** @throws UsageError */
function mapOf(flag: string, pairs: readonly string[]): Readonly<Record<string, string>> {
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
  const named = files.flatMap((file) => (file === "-" ? [file] : settingsFiles([file], false).files));
  for (const file of named) {
    if (file === "-") settings.addFile("standard input", parsed("standard input", givenText(file)));
    else settings.addFile(file, readHclFile(file));
  }
  const { registrationProblem } = await import("../../agent/index.ts");
  const found = registrationsOf(settings, registrationProblem);
  const defined = found.filter(({ kind }) => kind === "service");
  if (defined.length === 0) throw new CommandFailed(`No service is defined in ${files.join(", ")}`);
  if (defined.length < found.length || settings.names.next().done !== true)
    problem("Only the services in these files count here: other settings and checks are for consul agent");
  return defined;
}
