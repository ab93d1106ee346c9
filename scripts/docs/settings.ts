import { flagOf, settingsBySection, variableOf, type Setting } from "../../src/config/index.ts";
import { blocks, code, plain, table } from "./markdown.ts";

/** All settings, by section. */
export function settingsReference(): string {
  const head = ["Key", "Flag, environment variable", "Default", "Description"];
  return blocks(...[...settingsBySection()].flatMap(([name, all]) => [`## ${name}`, table(head, all.map(cellsOf))]));
}

function cellsOf(setting: Setting): readonly string[] {
  const choices = setting.choices === undefined ? "" : ` (${setting.choices.map(code).join(", ")})`;
  return [
    code(setting.key),
    `${code(`--${flagOf(setting)}`)}<br>${code(variableOf(setting))}`,
    code(setting.default),
    `${setting.isReloadable === true ? "↻ " : ""}${plain(setting.help)}${choices}`,
  ];
}
