import type { Command, ParsedArgs } from "./command.ts";
import { UsageError } from "./errors.ts";
import { print } from "./terminal/output.ts";

export async function completion(args: ParsedArgs, commands: readonly Command[]): Promise<number> {
  print(completionScript(args.positionals[0] ?? "", commands));
  return 0;
}

/** @throws UsageError */
export function completionScript(shell: string, commands: readonly Command[]): string {
  const generate = SHELLS.get(shell);
  if (generate === undefined) throw new UsageError(`SHELL must be bash, zsh or fish: it is "${shell}"`);
  return generate(commands);
}

/** The words that may follow each command prefix: `kv` → get put …; `kv get` → its flags. */
function candidates(commands: readonly Command[]): readonly (readonly [prefix: string, words: string])[] {
  const next = new Map<string, Set<string>>();
  for (const { path, flags } of commands) {
    path.forEach((word, at) => {
      const before = path.slice(0, at).join(" ");
      next.set(before, (next.get(before) ?? new Set()).add(word));
    });
    next.set(
      path.join(" "),
      new Set([...(next.get(path.join(" ")) ?? []), ...flags.map(({ name }) => `--${name}`), "--help"]),
    );
  }
  return [...next].map(([before, words]) => [before, [...words].join(" ")]);
}

/** Every command prefix: `acl`, `acl token`, `acl token list` and so on. */
function prefixes(commands: readonly Command[]): readonly string[] {
  return [...new Set(commands.flatMap(({ path }) => path.map((_, at) => path.slice(0, at + 1).join(" "))))];
}

function bash(commands: readonly Command[]): string {
  return [
    "_konsul() {",
    '  local path="" word words=""',
    '  for word in "${COMP_WORDS[@]:1:COMP_CWORD-1}"; do',
    `    case "\${path:+$path }$word" in ${prefixes(commands)
      .map((path) => `"${path}"`)
      .join("|")}) path="\${path:+$path }$word" ;; esac`,
    "  done",
    '  case "$path" in',
    ...candidates(commands).map(([prefix, words]) => `    "${prefix}") words="${words}" ;;`),
    "  esac",
    '  COMPREPLY=($(compgen -W "$words" -- "${COMP_WORDS[COMP_CWORD]}"))',
    "}",
    "complete -o default -F _konsul konsul",
  ].join("\n");
}

/** Works both as the file `_konsul` in `fpath`, and when it is sourced. */
function zsh(commands: readonly Command[]): string {
  const known = prefixes(commands).map((prefix) => `"${prefix}"`);
  return [
    "#compdef konsul",
    "_konsul() {",
    '  local command="" word candidates=""',
    '  for word in "${(@)words[2,CURRENT-1]}"; do',
    `    case "\${command:+$command }$word" in ${known.join("|")}) command="\${command:+$command }$word" ;; esac`,
    "  done",
    '  case "$command" in',
    ...candidates(commands).map(([prefix, words]) => `    "${prefix}") candidates="${words}" ;;`),
    "  esac",
    "  compadd -- ${=candidates} || _files",
    "}",
    'if [ "${funcstack[1]}" = _konsul ]; then _konsul "$@"; else compdef _konsul konsul; fi',
  ].join("\n");
}

function quote(text: string): string {
  return `'${text.replaceAll("\\", "\\\\").replaceAll("'", "\\'")}'`;
}

function fish(commands: readonly Command[]): string {
  const lines: string[] = [
    // The words of the command so far, without flags, their values and positionals.
    "function __konsul_path",
    '  set -l path ""',
    "  for word in (commandline -opc)[2..-1]",
    '    switch "$path$word"',
    `      case ${prefixes(commands).map(quote).join(" ")}`,
    '        set path "$path$word "',
    "    end",
    "  end",
    '  string trim -- "$path"',
    "end",
    "complete -c konsul -f",
  ];
  const seen = new Set<string>();
  for (const { path, flags } of commands) {
    path.forEach((word, at) => {
      const [before, whole] = [path.slice(0, at).join(" "), path.slice(0, at + 1).join(" ")];
      if (seen.has(whole)) return;
      seen.add(whole);
      const own = commands.find((command) => command.path.join(" ") === whole);
      const description = own === undefined ? [] : ["-d", quote(own.summary)];
      lines.push(["complete", "-c", "konsul", "-n", when(before), "-a", quote(word), ...description].join(" "));
    });
    for (const { name, help, value } of flags) {
      const takesValue = value === undefined ? [] : ["-r"];
      lines.push(
        ["complete", "-c", "konsul", "-n", when(path.join(" ")), "-l", name, ...takesValue, "-d", quote(help)].join(
          " ",
        ),
      );
    }
  }
  return lines.join("\n");
}

function when(path: string): string {
  return quote(`test (__konsul_path) = "${path}"`);
}

const SHELLS: ReadonlyMap<string, (commands: readonly Command[]) => string> = new Map([
  ["bash", bash],
  ["zsh", zsh],
  ["fish", fish],
]);
