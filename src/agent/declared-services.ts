import { isDeepStrictEqual } from "node:util";
import { readDefinition, registrationProblem } from "../api/consul/index.ts";
import { readRegistration } from "../api/native/index.ts";
import { ApiError, type ServiceDefaults } from "../app/index.ts";
import { isObject, messageOf, parseHcl } from "../base/index.ts";
import {
  registrationsOf,
  Settings,
  SettingsError,
  findConfigFiles,
  type Registration,
} from "../config/consul/index.ts";
import { readTextFile } from "../config/index.ts";
import {
  createKonsulFsm,
  encodeCommand,
  rowsOn,
  type Command,
  type FsmResult,
  type NodeRows,
  type RegistryRegister,
  type ServiceRegister,
} from "../fsm/index.ts";

/** Loaded at first use, to save memory and start time. */
declare function require(name: "yaml"): typeof import("yaml");

/** Services and checks of Consul's files. */
export interface ConsulServices {
  readonly registrations: readonly Registration[];
  /** The secret of those that name none; undefined: there is none. */
  readonly token: string | undefined;
}

export interface DeclaringOptions {
  /** The name of this machine. */
  readonly node: string;
  readonly defaults: ServiceDefaults;
}

/** An address that no service can have: the service has that of its machine. */
const OWN_ADDRESS = "0.0.0.0";
const OF_CONSUL = /^(?:services?|checks?)$/i;

/**
 * Reads files, and of folders all that end in `.yaml`, `.yml`, `.json` or `.hcl`. @throws SettingsError that names the
 * file and the mistake
 */
export async function readDeclared(paths: readonly string[], options: DeclaringOptions): Promise<Declared> {
  const { files, skipped } = findConfigFiles(paths, false);
  const settings = new Settings();
  const own: { readonly file: string; readonly body: object }[] = [];
  for (const file of [...files, ...skipped.filter((name) => /\.ya?ml$/.test(name))]) {
    const text = readTextFile(file);
    if (!text.ok) throw new SettingsError(text.error);
    const content = file.endsWith(".hcl") ? undefined : parsedYaml(file, text.value);
    const isConsuls = isObject(content) && Object.keys(content).some((key) => OF_CONSUL.test(key));
    if (content === undefined || (isConsuls && file.endsWith(".json"))) settings.addFile(file, parseHcl(text.value));
    else for (const body of bodiesIn(file, content)) own.push({ file, body });
  }
  const commands: Found[] = [];
  for (const { file, body } of own) commands.push(await readOwn(file, body, options.defaults));
  const registrations = registrationsOf(settings, registrationProblem);
  return declaredBy([...commands, ...ofConsul({ registrations, token: undefined }, options.node)], options);
}

/** Takes over what was read from Consul's files already. */
export function declaredByConsul(services: ConsulServices, options: DeclaringOptions): Declared {
  return declaredBy(ofConsul(services, options.node), options);
}

interface Found {
  readonly at: string;
  readonly command: RegistryRegister | ServiceRegister;
  /** The service has the address of its machine. */
  readonly isHere: boolean;
  readonly token: string | undefined;
}

function ofConsul({ registrations, token }: ConsulServices, node: string): readonly Found[] {
  return registrations.flatMap(({ kind, body, at, ...given }) => {
    const read = readDefinition(kind, body, node);
    if (typeof read === "string") throw new SettingsError(`${at}: ${read}`);
    return read.map((command) => ({ at, command, isHere: false, token: given.token ?? token }));
  });
}

/** A state of its own finds out which rows the commands make. @throws SettingsError for two services with one id */
function declaredBy(all: readonly Found[], { node }: DeclaringOptions): Declared {
  const fsm = createKonsulFsm({ watchWindow: 1, onlyNode: node });
  const apply = (command: Command): FsmResult => {
    const index = fsm.appliedIndex + 1;
    return fsm.apply({ index, kind: "command", time: 0, data: encodeCommand(command) });
  };
  apply({ kind: "registry-convert" });
  const known = new Map<string, Found>();
  const tokens = new Map<string, string>();
  for (const found of all) {
    const { at, command, token } = found;
    const result = apply(command);
    if (result.kind === "registry-no-service")
      throw new SettingsError(`${at}: no file has the service ${JSON.stringify(result.serviceId)}`);
    const isConsuls = command.kind === "registry-register";
    const service = isConsuls ? command.service : fsm.registry.instance(command.name, command.id)?.instance;
    const twin = known.get(service?.id ?? "");
    if (twin !== undefined && !isDeepStrictEqual(twin.command, command))
      throw new SettingsError(`${at}: ${twin.at} has the same id: give each an id of its own`);
    if (service !== undefined) known.set(service.id, found);
    const id = service?.id ?? (isConsuls ? command.checks[0]?.serviceId : undefined) ?? "";
    if (token !== undefined) tokens.set(id, token);
  }
  const { instances, checks } = rowsOn(fsm.registry, node);
  const rows = instances.map((row) => {
    const address = known.get(row.id)?.isHere === true ? "" : row.address;
    return { ...row, address, origin: "file" as const };
  });
  return { rows: { instances: rows, checks }, tokens };
}

/** @throws SettingsError */
function parsedYaml(file: string, text: string): unknown {
  try {
    return require("yaml").parse(text, { logLevel: "error" });
  } catch (cause) {
    const [first = ""] = messageOf(cause).split("\n");
    throw new SettingsError(`Error parsing ${file}: ${first}`);
  }
}

/** One service, a list of them, or a list below `services`. @throws SettingsError */
function bodiesIn(file: string, content: unknown): readonly object[] {
  const inner = isObject(content) && "services" in content ? content["services"] : content;
  const all: readonly unknown[] = Array.isArray(inner) ? inner : [inner ?? []].flat();
  return all.map((one) => {
    if (isObject(one)) return one;
    throw new SettingsError(`${file} must hold services with name and port, as PUT /register takes them`);
  });
}

/** A service in the form of Konsul's own API. Without an address it has that of its machine. @throws SettingsError */
async function readOwn(
  file: string,
  { token, ...body }: { readonly token?: unknown },
  defaults: ServiceDefaults,
): Promise<Found> {
  const isHere = !("address" in body);
  const given = { address: OWN_ADDRESS, ...body };
  const at = `${file}: service ${"name" in body ? JSON.stringify(body.name) : ""}`;
  if (token !== undefined && typeof token !== "string") throw new SettingsError(`${at}: token must be text`);
  const request = new Request("http://localhost/register", { method: "PUT", body: JSON.stringify(given) });
  try {
    const { name, id, instance, hasDeregisterAfter } = await readRegistration(request, defaults);
    const kind = hasDeregisterAfter ? "service-register-checked" : "service-register";
    return {
      at,
      command: { kind, name, id, instance },
      isHere,
      token,
    };
  } catch (cause) {
    if (cause instanceof ApiError) throw new SettingsError(`${at}: ${cause.message}`);
    throw cause;
  }
}

/** What files say of the services of this machine. */
export interface Declared {
  readonly rows: NodeRows;
  /** The secrets that register them, by the ids of the services. */
  readonly tokens: ReadonlyMap<string, string>;
}
