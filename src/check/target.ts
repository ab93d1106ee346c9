import { isIP } from "node:net";
import type { CheckDefinition } from "../fsm/index.ts";
import type { AllowedNetworks } from "./allowed-networks.ts";

/** The address to which a check connects. */
export interface Target {
  readonly host: string;
  readonly port: number;
  /** Only for checks of kind `http`. */
  readonly url?: URL;
}

/** Undefined: the target is not valid for this kind of check. */
export function parseTarget(kind: "http" | "tcp", text: string): Target | undefined {
  if (kind === "tcp") {
    const match = /^(?:\[([0-9a-fA-F:.]+)\]|([^:[\]/\s@]+)):(\d{1,5})$/.exec(text);
    const host = match?.[1] ?? match?.[2];
    const port = Number(match?.[3]);
    return host === undefined || port < 1 || port > 65_535 ? undefined : { host, port };
  }
  const url = URL.canParse(text) ? new URL(text) : undefined;
  if (url === undefined || (url.protocol !== "http:" && url.protocol !== "https:")) return undefined;
  // Every client may be able to read the registry, so it must not contain secrets.
  if (url.username !== "" || url.password !== "" || url.hostname === "") return undefined;
  const port = url.port === "" ? (url.protocol === "https:" ? 443 : 80) : Number(url.port);
  return { host: url.hostname.replace(/^\[(.*)\]$/, "$1"), port, url };
}

/** Why a check with this target is rejected; undefined: it is allowed, as far as is known without a DNS lookup. */
export function validateTarget(networks: AllowedNetworks, kind: "http" | "tcp", text: string): string | undefined {
  if (!networks.isAny)
    return "needs an allowed network, but checks.allow is empty. Add the target's network to checks.allow (--checks-allow) on every node, and send SIGHUP or restart";
  const target = parseTarget(kind, text);
  if (target === undefined) {
    const form =
      kind === "http"
        ? "http://HOST:PORT/PATH or https://…, without a user: send credentials in the Authorization header"
        : "HOST:PORT";
    return `must be ${form}`;
  }
  const isRefused = isIP(target.host) !== 0 && !networks.allows(target.host);
  return isRefused ? `connects to ${target.host}, which is in no network of checks.allow` : undefined;
}

/** Which script checks an agent may run. */
export interface ScriptRules {
  /** Allows all commands. */
  readonly runsScripts: boolean;
  /** Commands that are allowed in any case, each as the JSON of its arguments. */
  readonly commands?: readonly string[];
}

export function mayRunScript({ runsScripts, commands = [] }: ScriptRules, args: readonly string[]): boolean {
  return runsScripts || commands.includes(JSON.stringify(args));
}

/** Why a check of any kind is rejected; undefined: it is allowed. */
export function refuseCheck(
  rules: ScriptRules & { readonly networks: AllowedNetworks },
  { kind, target, args }: CheckDefinition,
): string | undefined {
  const { networks } = rules;
  if (kind === "none" || kind === "ttl" || kind === "alias" || kind === "session") return undefined;
  if (kind === "script")
    return mayRunScript(rules, args) ? undefined : "runs a command on the servers: checks.scripts is off";
  return kind === "http"
    ? validateTarget(networks, "http", target)
    : validateTarget(networks, "tcp", kind === "grpc" ? (target.split("/")[0] ?? "") : target);
}
