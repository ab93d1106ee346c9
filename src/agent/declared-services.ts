import { dirname } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { readDefinition, registrationProblem } from "../api/consul/index.ts";
import { readRegistration } from "../api/native/index.ts";
import { ApiError, type ServiceDefaults } from "../app/index.ts";
import { isObject, messageOf } from "../base/index.ts";
import {
  parseConfig,
  registrationsOf,
  Settings,
  SettingsError,
  findConfigFiles,
  type FoundFiles,
  type Registration,
} from "../config/consul/index.ts";
import { parseYaml, readTextFile, type Config } from "../config/index.ts";
import {
  createKonsulFsm,
  encodeCommand,
  instanceInput,
  nodeInput,
  registration,
  rowsOn,
  type Command,
  type FsmResult,
  type InstanceRow,
  type NodeRows,
  type RegistryRegister,
  type ServiceRegister,
} from "../fsm/index.ts";
import { serviceBodiesIn } from "./service-bodies.ts";

/** Services and checks of Consul's files. */
export interface ConsulServices {
  readonly registrations: readonly Registration[];
  /** The token for those that name none; undefined: there is none. */
  readonly token: string | undefined;
}

export interface DeclaringOptions {
  /** The name of this machine. */
  readonly node: string;
  readonly defaults: ServiceDefaults;
  /** The machine's present services. Those from files stay while a file is invalid. */
  readonly present?: readonly InstanceRow[];
}

/** A placeholder for the machine's address, which no service can have. */
const OWN_ADDRESS = "0.0.0.0";
const EXTENSION = /\.(?:ya?ml|json|hcl)$/i;
const OF_CONSUL = /^(?:services?|checks?)$/i;

/** The contents of `machine.services`. */
export interface ServiceFiles {
  readonly texts: readonly (readonly [file: string, text: string])[];
  /** Files without any text, as while a deploy writes them. They are not in `texts`. */
  readonly empty: readonly string[];
  /** Files in its directories that have no known extension. */
  readonly ignored: readonly string[];
  /** Subdirectories that have service files while their directory has none, as after `cp -r` or `ln -s` onto it. */
  readonly misplaced: readonly string[];
  /** A message for each file or directory that cannot be read. */
  readonly unreadable: readonly string[];
}

/** Reads these files, and in directories those that end in `.yaml`, `.yml`, `.json` or `.hcl`. */
export function readServiceFiles(paths: readonly string[]): ServiceFiles {
  const unreadable: string[] = [];
  const found = findConfigFiles(paths, false, (why) => unreadable.push(why), isVisible);
  const texts: (readonly [string, string])[] = [];
  const empty: string[] = [];
  const files = serviceFilesIn(found);
  for (const file of files) {
    const text = readTextFile(file);
    if (!text.ok) unreadable.push(text.error);
    else if (text.value.trim() === "") empty.push(file);
    else texts.push([file, text.value]);
  }
  const ignored = found.skipped.filter((file) => !EXTENSION.test(file));
  const used = new Set(files.map((file) => dirname(file)));
  const misplaced = found.subdirectories.filter((one) => !used.has(dirname(one)) && hasServiceFile(one));
  return { texts, empty, ignored, misplaced, unreadable };
}

function serviceFilesIn({ files, skipped }: FoundFiles): readonly string[] {
  return [...files, ...skipped.filter((one) => EXTENSION.test(one))];
}

function hasServiceFile(directory: string): boolean {
  return serviceFilesIn(findConfigFiles([directory], false, () => undefined, isVisible)).length > 0;
}

/** Editors keep their locks and copies in hidden files. */
function isVisible(name: string): boolean {
  return !name.startsWith(".");
}

/** What the valid files declare, and their names. Files that conflict are all invalid. */
export async function parseServiceFiles(
  files: ServiceFiles,
  options: DeclaringOptions,
): Promise<Declared & { readonly validFiles: readonly string[] }> {
  const problems = [...files.unreadable];
  const parsed = new Map<string, readonly Found[]>();
  for (const [file, text] of files.texts)
    await parseFile(file, text, options).then(
      (found) => parsed.set(file, found),
      (cause: unknown) => problems.push(messageOf(cause)),
    );
  const blamed = new Set<Found>();
  const all = declaredBy([...parsed.values()].flat(), options, problems.length > 0, (why, culprits) => {
    problems.push(why);
    for (const found of culprits) blamed.add(found);
  });
  const valid = new Map([...parsed].filter(([, found]) => !found.some((one) => blamed.has(one))));
  const declared = blamed.size === 0 ? all : declaredBy([...valid.values()].flat(), options, true);
  return { ...declared, problems, validFiles: [...valid.keys()] };
}

/** HCL has Consul's format, YAML has Konsul's, and JSON has either. @throws SettingsError */
async function parseFile(file: string, text: string, options: DeclaringOptions): Promise<readonly Found[]> {
  const asConsul = (): readonly Found[] => {
    const settings = new Settings();
    settings.addFile(file, parseConfig(file, text));
    return ofConsul({ registrations: registrationsOf(settings, registrationProblem), token: undefined }, options.node);
  };
  if (/\.hcl$/i.test(file)) return asConsul();
  const parsed = parseYaml(text);
  if (!parsed.ok) throw new SettingsError(`Error parsing ${file}: ${parsed.error}`);
  const content = parsed.value.value;
  const asKonsul = async (): Promise<readonly Found[]> =>
    Promise.all(serviceBodiesIn(file, text, content).map(async (body) => readOwn(file, body, options.defaults)));
  const keys = isObject(content) && /\.json$/i.test(file) ? Object.keys(content) : [];
  if (keys.includes("name") || !keys.some((key) => OF_CONSUL.test(key))) return asKonsul();
  try {
    return asConsul();
  } catch (cause) {
    // Only a list below `services` exists in both formats.
    if (keys.join() !== "services") throw cause;
    return asKonsul().catch((other: unknown) => {
      throw new SettingsError(`${messageOf(other)}. It is not in Consul's format either: ${messageOf(cause)}`);
    });
  }
}

/** Why an agent with this configuration would reject its service files; undefined: they are valid. */
export async function serviceFilesProblem(files: ServiceFiles, config: Config): Promise<string | undefined> {
  // Where checks may connect depends on the addresses of the machine that runs them.
  const defaults = { ...config.services, refuseCheck: (): undefined => undefined };
  return parseServiceFiles(files, { node: config.raft.nodeName, defaults }).then(
    ({ problems = [] }) => (problems.length === 0 ? undefined : problems.join("; ")),
    messageOf,
  );
}

/** The services of Consul's configuration, which has been parsed already. @throws SettingsError */
export function declaredByConsul(services: ConsulServices, options: DeclaringOptions): Declared {
  return declaredBy(ofConsul(services, options.node), options, false);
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

/** A definition whose command has been applied. */
interface Applied {
  readonly found: Found;
  readonly result: FsmResult;
  /** The ID of the service that it defines. Undefined for a check. */
  readonly id: string | undefined;
}

type OnMistake = (why: string, culprits: readonly Found[]) => void;

/**
 * Applies the commands to an empty state machine to get their rows. `isPartial`: those of an invalid file are missing.
 * @throws SettingsError for a duplicate ID or a check without its service, unless `onMistake` takes that
 */
function declaredBy(
  all: readonly Found[],
  { node, present = [] }: DeclaringOptions,
  isPartial: boolean,
  onMistake: OnMistake = (why) => {
    throw new SettingsError(why);
  },
): Declared {
  const fsm = createKonsulFsm({ watchWindow: 1, onlyNode: node });
  const apply = (command: Command): FsmResult => {
    const index = fsm.appliedIndex + 1;
    return fsm.apply({ index, kind: "command", time: 0, data: encodeCommand(command) });
  };
  apply({ kind: "registry-convert" });
  // The services that stay must hold their IDs: another one with the same native ID would take their place.
  for (const row of isPartial ? othersThanNative(present, all) : [])
    apply(registration(nodeInput(node), { service: instanceInput(row.service, { id: row.id }) }));
  // A check may come before its service.
  const applied = all
    .toSorted((a, b) => Number(isCheck(a)) - Number(isCheck(b)))
    .map((found): Applied => {
      const { command } = found;
      const result = apply(command);
      const isConsuls = command.kind === "registry-register";
      const service = isConsuls ? command.service : fsm.registry.instance(command.name, command.id)?.instance;
      return { found, result, id: service?.id };
    });
  reportMistakes(applied, isPartial, onMistake);
  return { rows: rowsOf(applied, rowsOn(fsm.registry, node)), ...tokensOf(applied) };
}

function reportMistakes(applied: readonly Applied[], isPartial: boolean, onMistake: OnMistake): void {
  for (const [id, same] of Map.groupBy(applied, (one) => one.id)) {
    const twins = same.map(({ found }) => found);
    const at = twins.findIndex(({ command }) => !isDeepStrictEqual(command, twins[0]?.command));
    if (id !== undefined && at > 0)
      onMistake(`${twins[at]?.at}: ${twins[at - 1]?.at} has the same id: give each an id of its own`, twins);
  }
  for (const { found, result } of isPartial ? [] : applied)
    if (result.kind === "registry-no-service")
      onMistake(`${found.at}: no file has the service ${JSON.stringify(result.serviceId)}`, [found]);
}

function rowsOf(applied: readonly Applied[], { instances, checks }: NodeRows): NodeRows {
  const lastById = new Map(applied.map(({ id, found }) => [id, found]));
  const rows = instances
    .filter(({ id }) => lastById.has(id))
    .map((row) => ({
      ...row,
      address: lastById.get(row.id)?.isHere === true ? "" : row.address,
      origin: "file" as const,
    }));
  return { instances: rows, checks };
}

function tokensOf(applied: readonly Applied[]): Pick<Declared, "tokens" | "checkTokens"> {
  const declared = new Set(applied.map(({ id }) => id));
  const tokens = new Map<string, string>();
  const checkTokens = new Map<string, string>();
  for (const { found, id: serviceId } of applied) {
    const { command, token } = found;
    if (token === undefined) continue;
    const check = command.kind === "registry-register" && serviceId === undefined ? command.checks[0] : undefined;
    const id = serviceId ?? check?.serviceId ?? "";
    // A check that is declared by itself does not replace the token of its service.
    if (check === undefined || id === "" || (declared.has(id) && !tokens.has(id))) tokens.set(id, token);
    if (check?.serviceId === "") checkTokens.set(check.id, token);
  }
  return { tokens, checkTokens };
}

/** The rows from files that none of these native definitions has made. A native ID that was taken became `ID@SERVICE`. */
function othersThanNative(present: readonly InstanceRow[], all: readonly Found[]): readonly InstanceRow[] {
  const natives = new Set(
    all.flatMap(({ command }) => (command.kind === "registry-register" ? [] : [`${command.name}\0${command.id}`])),
  );
  return present.filter(({ origin, service, id }) => {
    const placed = id.lastIndexOf(`@${service}`);
    const ids = placed === -1 ? [id] : [id, id.slice(0, placed)];
    return origin === "file" && !ids.some((one) => natives.has(`${service}\0${one}`));
  });
}

function isCheck({ command }: Found): boolean {
  return command.kind === "registry-register" && command.service === undefined;
}

/** A service in the format of the native API. Without an address it has that of its machine. @throws SettingsError */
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
    // A declared service stays registered, however long its application takes to start.
    const lasting = { ...defaults, deregisterAfterMs: 0 };
    const { name, id, instance, hasDeregisterAfter } = await readRegistration(request, lasting);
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

/** The services and checks that this machine's files declare. */
export interface Declared {
  readonly rows: NodeRows;
  /** Their tokens, by service ID; the empty ID has the one for the node's checks that name none. */
  readonly tokens: ReadonlyMap<string, string>;
  /** The tokens of the node's checks, by check ID. */
  readonly checkTokens: ReadonlyMap<string, string>;
  /** A message for each invalid file, of which the other fields have nothing. */
  readonly problems?: readonly string[];
}
