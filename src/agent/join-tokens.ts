import { readTokenFile, type Config } from "../config/index.ts";
import type { FilePolls } from "../disk/index.ts";
import type { Logger } from "../telemetry/index.ts";
import type { TcpTransportOptions } from "../transport/index.ts";

const POLL_MS = 500;

export type TokensFor = TcpTransportOptions["tokens"];

export interface JoinTokenSettings {
  readonly joinTokens: readonly string[];
  /** Empty: there is no file. */
  readonly joinTokenFile: string;
}

export interface FollowedTokens {
  readonly tokens: TokensFor;
  /** Whether a file has become unusable without which the agent would not start. */
  readonly isRejected: () => boolean;
}

/** A server's join token also admits client agents, but not the reverse. */
export function followJoinTokens(config: Config, polls: FilePolls, logger: Logger): FollowedTokens {
  // Without a peer port, the files need not exist.
  if (!config.raft.isEnabled && !config.isClient) return { tokens: () => [], isRejected: () => false };
  const unusable = new Set<JoinTokenSettings>();
  const follow = (settings: JoinTokenSettings): (() => readonly string[]) =>
    joinTokens(settings, polls, (why) => {
      unusable.delete(settings);
      if (why === undefined) return;
      unusable.add(settings);
      logger.warn("Cannot read the join tokens: the previous ones stay valid", { why });
    });
  const ofMembers = follow(config.raft);
  const ofMachines = follow(config.agents);
  return {
    tokens: (purpose) => (purpose === "agent" ? [...ofMachines(), ...ofMembers()] : ofMembers()),
    isRejected: () => unusable.values().some((settings) => settings.joinTokens.length === 0),
  };
}

/**
 * Reads the join tokens: those in the configuration, then those in the file, one per line. The file is polled,
 * so tokens can be rotated without a restart. While it is empty or unreadable, its previous tokens stay valid, since a
 * node without any token admits everyone.
 */
export function joinTokens(
  settings: JoinTokenSettings,
  polls: FilePolls,
  onChange: (problem: string | undefined) => void,
): () => readonly string[] {
  const { joinTokenFile } = settings;
  if (joinTokenFile === "") return () => settings.joinTokens;
  // A random token that no node has, until the file has been read for the first time.
  let known: readonly string[] = [crypto.randomUUID()];
  let problem: string | undefined;
  polls.follow(
    POLL_MS,
    () => readTokenFile(joinTokenFile),
    (read) => {
      if (read.ok) known = read.value;
      const now = read.ok ? undefined : read.error;
      if (now !== problem) onChange(now);
      problem = now;
    },
  );
  return () => [...settings.joinTokens, ...known];
}
