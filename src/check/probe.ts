import { closeSync, openSync } from "node:fs";
import { devNull } from "node:os";
import { codeOf, firstBytes } from "../base/index.ts";
import type { CheckDefinition } from "../fsm/index.ts";
import type { AllowedNetworks } from "./allowed-networks.ts";
import { NotAllowed, reasonOf, resolveForCheck, type AgentTls, type Resolve } from "./dial.ts";
import type { ProbeResult } from "./probe-result.ts";
import { mayRunScript, type ScriptRules } from "./target.ts";

/** Loaded for the first check, as Node's HTTP clients take several MiB. */
declare function require(name: "./probe-kinds.ts"): typeof import("./probe-kinds.ts");

/** The check was not run, as this server is not allowed to, or not able to. This says nothing about the service. */
export interface NotRun {
  readonly status: "not-run";
  readonly output: string;
}

/** Runs a check once; never throws, and takes no longer than its timeout. */
export type Probe = (check: CheckDefinition) => Promise<ProbeResult | NotRun>;

export interface ProbeOptions extends ScriptRules {
  readonly networks: AllowedNetworks;
  readonly resolve?: Resolve;
  /** The present certificates, with `checks.agent_tls`. */
  readonly agentTls?: () => AgentTls | undefined;
}

export function createProbe({ networks, resolve = resolveForCheck, agentTls, ...scripts }: ProbeOptions): Probe {
  return async (check) => {
    const { timeoutMs, outputBytesMax } = check;
    // Before the timeout begins.
    const { probeByKind } = require("./probe-kinds.ts");
    const signal = AbortSignal.timeout(timeoutMs);
    const late = new Promise<ProbeResult>((done) => {
      const end = (): void => done({ status: "critical", output: `no answer within ${timeoutMs} ms` });
      // Slightly later, since the probe may already have the status, and lack only the rest of the body.
      signal.addEventListener("abort", () => setTimeout(end, 1), { once: true });
    });
    try {
      const run = async (): Promise<ProbeResult> => {
        if (check.kind === "script" && !mayRunScript(scripts, check.args))
          throw new NotAllowed("checks.scripts is off on this server");
        if (check.kind !== "script" && !networks.isAny)
          throw new NotAllowed("checks.allow names no network on this server");
        return probeByKind(check, { resolve, networks, signal, timeoutMs, agentTls: agentTls?.() });
      };
      const { status, output } = await Promise.race([run(), late]);
      return { status, output: bounded(output, outputBytesMax) };
    } catch (cause) {
      const output = bounded(`${check.target || check.args.join(" ")}: ${reasonOf(cause)}`, outputBytesMax);
      if (cause instanceof NotAllowed) return { status: "not-run", output: cause.message };
      const lack = lackOf(cause);
      if (lack !== undefined) return { status: "not-run", output: lack };
      return signal.aborted ? late : { status: "critical", output };
    }
  };
}

const LACKS: ReadonlyMap<unknown, string> = new Map([
  ["EADDRNOTAVAIL", "this server has no free port for another connection"],
  ["EAGAIN", "this server can start no more processes"],
  ["ENOMEM", "this server has no memory left"],
  ["ENOBUFS", "this server has no memory left"],
]);

/** The resource that this server lacked to run the check; undefined: the check failed for another reason. */
function lackOf(cause: unknown): string | undefined {
  if (!canOpenFiles()) return "this server can open no more files";
  return LACKS.get(codeOf(cause));
}

/** The runtime reports a connection as refused if this process has no file descriptor left for it. */
function canOpenFiles(): boolean {
  try {
    closeSync(openSync(devNull, "r"));
    return true;
  } catch {
    return false;
  }
}

/** Shortens the text and removes control characters, which would confuse a terminal. */
function bounded(text: string, bytesMax: number): string {
  return firstBytes(text.replace(/[\p{C}\s]+/gu, " ").trim(), bytesMax);
}
