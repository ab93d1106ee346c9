// The usual starters give a process an empty environment, so under faketime it would run with the machine's date.
// These pass the test's clock on.
import { konsul as konsulAsIs } from "../cli/command.ts";
import { launchAgent as launchAsIs, startAgent as startAsIs } from "../e2e/agent-process.ts";

const CLOCK = Object.fromEntries(
  Object.entries(process.env).filter(([name]) => /^(?:LD_PRELOAD$|FAKETIME)/.test(name)),
);

export async function startAgent(flags: readonly string[], environment = {}, more?: Parameters<typeof startAsIs>[2]) {
  return startAsIs(flags, { ...CLOCK, ...environment }, more);
}

export function launchAgent(flags: readonly string[], envOptions: readonly string[] = []) {
  return launchAsIs(flags, ["env", ...envOptions, ...Object.entries(CLOCK).map(([name, value]) => `${name}=${value}`)]);
}

export async function konsul(words: readonly string[], more: Parameters<typeof konsulAsIs>[1] = {}) {
  return konsulAsIs(words, { ...more, environment: { ...CLOCK, ...more.environment } });
}
