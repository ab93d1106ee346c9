import { readTokenFile } from "../config/index.ts";

export interface JoinTokenSettings {
  readonly joinTokens: readonly string[];
  /** Empty: there is no file. */
  readonly joinTokenFile: string;
}

/**
 * Reads the join tokens: those in the configuration, then those in the file, one per line. The file is read each time,
 * so tokens can be rotated without a restart. While it is empty or unreadable, its previous tokens stay valid, since a
 * node without any token admits everyone.
 */
export function joinTokens(settings: JoinTokenSettings, warn: (why: string) => void): () => readonly string[] {
  const { joinTokenFile } = settings;
  if (joinTokenFile === "") return () => settings.joinTokens;
  // A random token that no node has, until the file has been read for the first time.
  let known: readonly string[] = [crypto.randomUUID()];
  let problem = "";
  return () => {
    const read = readTokenFile(joinTokenFile);
    if (read.ok) known = read.value;
    else if (read.error !== problem) warn(read.error);
    problem = read.ok ? "" : read.error;
    return [...settings.joinTokens, ...known];
  };
}
