import { existsSync } from "node:fs";
import {
  implicationText,
  impliedProtections,
  loadConfig,
  securityFindings,
  type Config,
  type ConfigError,
  type Finding,
} from "../config/index.ts";
import type { ParsedArgs } from "./command.ts";
import { readText } from "./input.ts";
import { say } from "./terminal/messages.ts";
import { printResult } from "./terminal/output.ts";

export async function validate(args: ParsedArgs): Promise<number> {
  const [name = ""] = args.positionals;
  const file = { name, text: readText(name) };
  const envFile = args.one("env-file");
  const envText = envFile === undefined ? "" : readText(envFile);
  const result = loadConfig({ flags: new Map(), environment: variablesIn(envText), file, isFileOnly: true });
  const { mistakes, warnings: ofFiles } = result.ok
    ? await checkFiles(name, result.value)
    : { mistakes: result.error, warnings: [] };
  const warnings = [...ofFiles, ...ignoredVariables(envText)];
  const valid = mistakes.length === 0;
  const implied = result.ok ? impliedProtections(result.value) : [];
  printResult(
    args,
    { valid, mistakes, ...(implied.length === 0 ? {} : { implied }), ...(warnings.length === 0 ? {} : { warnings }) },
    valid ? { text: `${name} is valid` } : {},
  );
  if (!args.has("json")) for (const { source, message } of mistakes) say.error(`${source}: ${message}`);
  for (const one of implied) say.info(`${name}: ${implicationText(one)}`);
  for (const { setting, message } of warnings) say.info(`${name}: warning: ${setting} ${message}`);
  return valid ? 0 : 1;
}

/**
 * Reads an `EnvironmentFile` of systemd, in which `#` and `;` begin a comment only at the start of a line. Text behind
 * a quoted value is appended to it.
 */
function variablesIn(text: string): Readonly<Record<string, string>> {
  const assignments = text
    .replaceAll(/\\\n/g, "")
    .matchAll(/^[ \t]*(\w+)[ \t]*=[ \t]*(?:"((?:\\.|[^"\\])*)"|'([^']*)')?(.*)/gm);
  return Object.fromEntries(
    Array.from(assignments, ([, name = "", double, single, plain = ""]) => [
      name,
      (single ?? double?.replaceAll(/\\(["\\`$])/g, "$1") ?? "") + plain.trim().replaceAll(/\\(.)/g, "$1"),
    ]),
  );
}

/** The lines in the syntax of a shell or of YAML, which systemd ignores. */
function ignoredVariables(text: string): readonly Finding[] {
  return Array.from(
    text.matchAll(/^[ \t]*(?:export[ \t]+(KONSUL_\w+)|(KONSUL_\w+)[ \t]*:)/gm),
    ([, exported, other]) => ({
      code: "ignored_variable",
      setting: exported ?? other ?? "",
      message: "is ignored by systemd: write NAME=VALUE in the environment file, without export",
    }),
  );
}

interface CheckedFiles {
  readonly mistakes: readonly ConfigError[];
  readonly warnings: readonly Finding[];
}

async function checkFiles(name: string, config: Config): Promise<CheckedFiles> {
  const { validateFiles } = await import("../agent/index.ts");
  const configFiles = name === "-" ? [] : [name];
  const { errors, warnings } = validateFiles(config, configFiles, Date.now());
  const services = await checkServiceFiles(name, config);
  return {
    mistakes: [
      ...errors.map(({ source, message }) => ({ source: `${name}: ${source}`, message })),
      ...services.mistakes,
    ],
    warnings: [...securityFindings(config, { isDev: false, configFiles }), ...warnings, ...services.warnings],
  };
}

/** Checks the files of `machine.services` that exist here. The configuration may be meant for another machine. */
async function checkServiceFiles(name: string, config: Config): Promise<CheckedFiles> {
  const source = `${name}: machine.services`;
  const paths = config.machine.services.filter((path) => existsSync(path));
  if (paths.length === 0) return { mistakes: [], warnings: [] };
  const { readServiceFiles, serviceFilesProblem } = await import("../agent/index.ts");
  const files = readServiceFiles(paths);
  for (const file of files.ignored) say.info(`${source}: ${file} is ignored, since it is not YAML, JSON or HCL`);
  for (const directory of files.misplaced) say.info(`${source}: ${directory} is ignored, since it is a subdirectory`);
  const message = await serviceFilesProblem(files, config);
  const warnings = files.empty.map((file): Finding => ({
    code: "empty_service_file",
    setting: "machine.services",
    message: `has the empty file ${file}, which keeps its former services: remove it to deregister them`,
  }));
  return { mistakes: message === undefined ? [] : [{ source, message }], warnings };
}
