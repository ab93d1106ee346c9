import { shellWord } from "../../base/index.ts";
import { AGENT_FLAGS, DATACENTER_FLAG, type ParsedArgs } from "../command.ts";

/** The keys that a command applies to. */
export type Scope = { readonly key: string } | { readonly prefix: string };

/** A `konsul kv` command for the user to copy. */
export function commandText(args: ParsedArgs, verb: string, scope: Scope, flags: readonly string[] = []): string {
  const connection = connectionWords(args);
  const name = "key" in scope ? scope.key : scope.prefix;
  const isFlagLike = name.startsWith("-");
  const words =
    "prefix" in scope
      ? [`--prefix${isFlagLike ? "=" : " "}${shellWord(name)}`, ...flags, ...connection]
      : isFlagLike
        ? [...flags, ...connection, "--", shellWord(name)]
        : [shellWord(name), ...flags, ...connection];
  return `konsul kv ${verb} ${words.join(" ")}`;
}

/** The flags that send another command to the same agent and datacenter as `args`. `--token` is left out, as it is a secret. */
export function connectionWords(args: ParsedArgs): readonly string[] {
  return [...AGENT_FLAGS, DATACENTER_FLAG].flatMap(({ name }) => {
    const value = name === "token" || !args.has(name) ? undefined : args.one(name);
    return value === undefined ? [] : [`--${name}`, shellWord(value)];
  });
}
