import { format, pause } from "../../base/index.ts";
import { FilePolls } from "../../disk/index.ts";
import { parseHostPort, type HostPort } from "../../transport/index.ts";
import { openTlsFiles } from "../certificates.ts";
import { JoinAddresses } from "../join-addresses.ts";
import { followJoinTokens } from "../join-tokens.ts";
import { formerServerFormat } from "../protocol/messages.ts";
import type { StartOptions } from "../start-options.ts";
import { clientDialer } from "./identity.ts";
import { ServerConnection, type ServerConnectionOptions } from "./server-connection.ts";

/** A refused agent is not restarted, so slow servers get half of the 90 s that systemd allows for a start. */
const TIMEOUT_MS = 45_000;
/** A failure that took this long may be a timeout: of a handshake, or of the server's consistent read. */
const SLOW_MS = 1_000;
const RETRY_MS = 500;

/** Whether a server at these addresses, or at a join address, confirms that its cluster no longer has this member. */
export async function isRemovalConfirmed(
  given: Pick<StartOptions, "config" | "clock" | "logger">,
  member: format.ValueOf<typeof formerServerFormat>,
  addresses: readonly string[],
): Promise<boolean> {
  const polls = new FilePolls(given.clock);
  const { tokens } = followJoinTokens(given.config, polls, given.logger);
  polls.stop();
  // A stored key would count as a client agent's run in the data directory.
  const options = { ...given, tokens, isDev: true };
  const joins = new JoinAddresses(options);
  const files = await openTlsFiles({ ...options, joins });
  const servers = [...new Set([...addresses, ...joins.current])].flatMap((one) => parseHostPort(one) ?? []);
  joins.stop();
  if (!files.ok) return false;
  const { clock } = given;
  const dialing = { ...clientDialer(options, files.value).dialer, clock, timeoutMs: TIMEOUT_MS };
  const body = format.encode(formerServerFormat, member);
  const asking = new AbortController();
  const timer = clock.at(clock.now() + TIMEOUT_MS, () => asking.abort());
  const confirms = async (to: HostPort): Promise<boolean> => {
    while (!asking.signal.aborted) {
      const verdict = await verdictOf(to, dialing, body, asking.signal);
      if (verdict === "confirmed") asking.abort();
      if (verdict !== "unknown") return verdict === "confirmed";
      await pause(clock, RETRY_MS);
    }
    return false;
  };
  const confirmations = await Promise.all(servers.map(confirms));
  timer.cancel();
  files.value.auto?.stop();
  return confirmations.includes(true);
}

/** Asks one server once. `unknown`: another attempt may have another result. */
async function verdictOf(
  to: HostPort,
  dialing: ServerConnectionOptions,
  body: Uint8Array,
  signal: AbortSignal,
): Promise<"confirmed" | "refused" | "unknown"> {
  const { clock } = dialing;
  const { promise: isReady, resolve } = Promise.withResolvers<boolean>();
  const events = { onReady: () => resolve(true), onClosed: () => resolve(false), onMessage: () => undefined };
  const server = new ServerConnection(to, dialing, events);
  signal.addEventListener("abort", () => server.close());
  const dialedAt = clock.now();
  if (!(await isReady)) return clock.now() - dialedAt < SLOW_MS ? "refused" : "unknown";
  const calledAt = clock.now();
  const outcome = await server.call("is-removed", body, TIMEOUT_MS);
  server.close();
  if (outcome.kind !== "answer") return "unknown";
  if (outcome.body[0] === 1) return "confirmed";
  // A server responds the same for a member as when it cannot read the leader's state.
  return server.isStale || clock.now() - calledAt >= SLOW_MS ? "unknown" : "refused";
}
