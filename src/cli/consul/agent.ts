import { join } from "node:path";
import { err, ok, type Result, messageOf } from "../../base/index.ts";
import type { Config } from "../../config/index.ts";
import { FileServices, type FileDefinitions } from "./agent/file-services.ts";
import { FileWatches } from "./agent/file-watches.ts";
import { openGossipPort } from "./agent/gossip-port.ts";
import { logFileOf } from "./agent/log-file.ts";
import { LocalApi } from "./agent/local-api.ts";
import { writePidFile } from "./agent/pid-file.ts";
import type { Command } from "./declaration.ts";
import { printError } from "./output.ts";
import { FLAGS, mergeConfigFlags } from "./agent/flags.ts";
import { planOf, type Plan } from "./agent/plan.ts";
import { consulFindings, type Settings } from "../../config/consul/index.ts";
import { readInBackground } from "../../disk/index.ts";
import type { Args } from "./args.ts";

/** How long a reload waits until services are registered. */
const REGISTERED_MS_MAX = 5_000;
const WITHOUT_LEADER = "the services of the files wait for a leader of the cluster";

export const AGENT_COMMAND: Command = {
  name: "agent",
  summary: "Runs an agent with Consul's flags and configuration files",
  usage: "",
  flags: FLAGS,
  prepare: mergeConfigFlags,
  run: agent,
};

async function agent(args: Args): Promise<number> {
  const { registrationProblem: problemOf, runAgent } = await import("../../agent/index.ts");
  const plan = planOf(args, { problemOf });
  const { config, settings, peers } = plan;
  const logFile = await logFileOf(settings);
  for (const note of plan.warnings) {
    printError(`==> ${note}`);
    logFile?.write(`==> ${note}`);
  }
  if (peers !== undefined) await openGossipPort(peers.gossip);
  const pidFile = settings.text("pid_file");
  const removePidFile = pidFile === undefined ? undefined : await writePidFile(pidFile);
  const api = new LocalApi(config);
  const recordFile = args.has("dev") ? undefined : join(config.dataDir, "file-services.json");
  const [services, watches] = [new FileServices(api, recordFile), new FileWatches(api)];
  let registered: Promise<string | undefined>;
  let own: FileDefinitions;
  const apply = (now: Plan): void => {
    own = { registrations: now.registrations, token: fileToken(now.settings) };
    // A client agent syncs its own services.
    registered = config.isClient ? Promise.resolve(undefined) : services.apply(own);
    watches.apply(now.watches, defaultToken(now.settings));
  };
  apply(plan);
  const readAgain = async (): Promise<Result<Config, string>> => {
    try {
      const now = await readInBackground(() => planOf(args, { problemOf }));
      apply(now);
      return ok(now.config);
    } catch (cause) {
      return err(messageOf(cause));
    }
  };
  return runAgent(config, {
    isDev: args.has("dev"),
    readSettings: readAgain,
    afterReload: async () => Promise.race([registered, Bun.sleep(REGISTERED_MS_MAX).then(() => WITHOUT_LEADER)]),
    hasRejections: () => services.hasRejections,
    findings: (now) => consulFindings(settings, now, args.has("dev")),
    isConsulAgent: true,
    consulServices: () => own,
    copyLog: (line) => logFile?.write(line),
    beforeExit: async () => Promise.all([removePidFile?.(), logFile?.settle(), services.settle()]),
  });
}

/** The token for registering services from files that have none of their own. */
function fileToken(settings: Settings): string | undefined {
  return settings.text("acl.tokens.config_file_service_registration") ?? defaultToken(settings);
}

function defaultToken(settings: Settings): string | undefined {
  return settings.text("acl.tokens.default") ?? settings.text("acl_token");
}
