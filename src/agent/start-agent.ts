import { STARTING, type HttpServer } from "../api/http/index.ts";
import { err, inTime, ok, type Result } from "../base/index.ts";
import type { ForeignCluster } from "../cluster/index.ts";
import { availableMemoryBytes, setOwnAddress } from "../config/index.ts";
import { FilePolls } from "../disk/index.ts";
import type { AddressKeeper } from "./address-keeper.ts";
import { createBudget } from "./agent-budget.ts";
import { openTlsFiles, reloadCertificates, stopCertificates, type CertificateFiles } from "./certificates.ts";
import { composeStarting } from "./compose-http.ts";
import { dataDirectoryProblem } from "./data-directory.ts";
import { JoinAddresses } from "./join-addresses.ts";
import { followJoinTokens } from "./join-tokens.ts";
import { listen } from "./listen.ts";
import type { Agent } from "./running-agent.ts";
import { startSecurityReport } from "./security-report.ts";
import { ROLLED_BACK } from "./server/membership/directory-marks.ts";
import { readKnownPeers } from "./server/membership/known-peers.ts";
import { logMemory } from "./server/monitoring/log-memory.ts";
import type { MemoryGuard } from "./server/memory-guard.ts";
import type { NodeAgent } from "./server/start-application.ts";
import type { StartOptions } from "./start-options.ts";
import { StickyEvent } from "./sticky-event.ts";

/** Each role loads only its own code. */
declare function require(name: "./address-keeper.ts"): typeof import("./address-keeper.ts");
declare function require(name: "./client/start-client.ts"): typeof import("./client/start-client.ts");
declare function require(name: "./server/memory-guard.ts"): typeof import("./server/memory-guard.ts");
declare function require(name: "./server/membership/own-leave.ts"): typeof import("./server/membership/own-leave.ts");
declare function require(name: "./server/start-node.ts"): typeof import("./server/start-node.ts");

/** How long running requests may delay the transfer of leadership. */
const TRANSFER_MS = 250;
/** The first attempt to transfer it, during the drain. */
const HAND_OVER_MS = 1000;

/**
 * Opens the HTTP port and starts the node. If the disk loses data that was synced, the node is stopped and started
 * again in the same process, to get its data from the other members. It does not depend on a supervisor for that. The
 * error is a sentence for the operator.
 */
export async function startAgent(
  given: Omit<StartOptions, "budget" | "security" | "tokens" | "joins" | "polls">,
): Promise<Result<Agent, string>> {
  const [joins, polls] = [new JoinAddresses(given), new FilePolls(given.clock)];
  const started = await startParts({ ...given, joins, polls });
  if (!started.ok) for (const part of [joins, polls]) part.stop();
  return started;
}

async function startParts(given: Omit<StartOptions, "budget" | "security" | "tokens">): Promise<Result<Agent, string>> {
  const { dataDir, raft, isClient } = given.config;
  const problem =
    given.isDev || isClient ? undefined : (dataDirectoryProblem(dataDir) ?? dataDirectoryProblem(raft.dataDir));
  if (problem !== undefined) return err(problem);
  if (raft.isEnabled && given.config.isAddressAuto) {
    const address = await (await import("./own-address.ts")).untilOwnAddress(given);
    if (!address.ok) return address;
    setOwnAddress(given.config, address.value);
  }
  const files = await openTlsFiles(given);
  if (!files.ok) return files;
  const { http, peer, etcd } = files.value;
  const { tokens, isRejected } = followJoinTokens(given.config, given.polls, given.logger);
  const options = {
    ...given,
    isReloadRejected: () =>
      given.isReloadRejected() || isRejected() || [http, peer, etcd].some((port) => port?.isRejected === true),
    tokens,
    security: startSecurityReport(given),
    budget: createBudget(given, files.value.metrics),
  };
  const server = listen(options, files.value);
  if (!server.ok) return server;
  if (isClient) return require("./client/start-client.ts").startClientAgent(options, server.value, files.value);
  const agent = new RestartingAgent(options, server.value, files.value);
  const started = await agent.start({});
  if (started.ok) return ok(agent);
  agent.address.stop();
  agent.memory.stop();
  await server.value.stop(true);
  return started;
}

/** Why the node is restarted within the process. */
interface Reason {
  /** Why its data directory is not trusted. */
  readonly distrust?: string;
  /** The cluster to which it belongs instead of its own. */
  readonly foreign?: ForeignCluster;
}

/** Keeps one HTTP port open while the node behind it may be started again. */
class RestartingAgent implements Agent {
  readonly address: AddressKeeper;
  readonly memory: MemoryGuard;
  readonly #options: StartOptions;
  readonly #server: HttpServer;
  readonly #files: CertificateFiles;
  #node: NodeAgent | undefined;
  readonly #halt = new StickyEvent<string>();
  readonly #stopRequest = new StickyEvent<undefined>();
  readonly #misconfigured = new StickyEvent<string>();
  readonly onMisconfigured = this.#misconfigured.listen;
  readonly onHalt = this.#halt.listen;
  readonly onStopRequest = this.#stopRequest.listen;

  constructor(options: StartOptions, server: HttpServer, files: CertificateFiles) {
    this.#options = options;
    this.#server = server;
    this.#files = files;
    this.address = new (require("./address-keeper.ts").AddressKeeper)({ ...options, peerTls: files.peer });
    const memoryBytes = availableMemoryBytes(options.config.limits.memoryBytes);
    this.memory = new (require("./server/memory-guard.ts").MemoryGuard)(options.clock, memoryBytes);
    if (!options.isDev) logMemory(options.logger, this.memory.limitBytes, options.config.limits.stateBytesMax);
  }

  get port(): number {
    return this.#server.port;
  }

  get replica(): Agent["replica"] {
    return this.#node?.replica;
  }

  notReady(): string | undefined {
    return this.#node === undefined ? STARTING.reason : this.#node.notReady();
  }

  async start({ distrust, foreign }: Reason): Promise<Result<undefined, string>> {
    let waiting = STARTING;
    this.#server.serve(composeStarting(() => waiting, this.#options.config));
    const started = await require("./server/start-node.ts").startNode({
      ...this.#options,
      server: this.#server,
      files: this.#files,
      memory: this.memory,
      hasLostAddress: () => this.address.isLost,
      distrust,
      mayBeWhole: distrust !== undefined && distrust !== ROLLED_BACK,
      foreign,
      onForeign: (reason) => this.#onForeign(reason),
      onWaiting: (now) => {
        waiting = now;
      },
    });
    if (!started.ok) return started;
    this.#node = started.value;
    started.value.onHalt(this.#halt.emit);
    started.value.onMisconfigured((reason) => {
      this.#server.serve(composeStarting(() => STARTING, this.#options.config));
      started.value.release();
      this.#misconfigured.emit(reason);
    });
    started.value.onStopRequest(() => {
      require("./server/membership/own-leave.ts").recordLeave(this.#options, started.value.replica.status());
      this.#stopRequest.emit(undefined);
    });
    started.value.onUntrusted((reason) => this.#onUntrusted(reason));
    return ok(undefined);
  }

  async stop(deadline: number): Promise<void> {
    const { clock, joins, polls } = this.#options;
    joins.stop();
    polls.stop();
    this.address.stop();
    this.memory.stop();
    stopCertificates(this.#files);
    // A new timer for each phase: even past the deadline, streams get a turn of the event loop to send their end.
    const byDeadline = async (phase: Promise<unknown> | undefined): Promise<unknown> =>
      inTime(clock, deadline, Promise.resolve(phase), undefined);
    // While the node still works, so that its followers have a leader for the writes that they forward or redirect.
    const handedOver =
      deadline > clock.now() ? this.#node?.handOver(Math.min(deadline, clock.now() + HAND_OVER_MS)) : undefined;
    await byDeadline(Promise.all([handedOver, this.#server.drain?.(handedOver)]));
    await byDeadline(this.#node?.drain());
    this.#node?.release();
    const requestsEnded = this.#server.stop(false);
    // This node accepts no writes any more, so let another node lead even if some clients do not end their requests.
    const slow = clock.at(clock.now() + TRANSFER_MS, () => void this.#node?.handOver(deadline));
    await byDeadline(requestsEnded);
    slow.cancel();
    await this.#server.stop(true);
    await this.#node?.stop(deadline);
  }

  async reload(): Promise<void> {
    void this.#options.joins.refresh();
    this.#node?.reload();
    await Promise.all([reloadCertificates(this.#files), this.#options.polls.refresh()]);
  }

  #onUntrusted(distrust: string): void {
    const { config, isDev, joins } = this.#options;
    const hasOthers = joins.isConfigured || readKnownPeers(config.dataDir).length > 0;
    if (isDev) return;
    if (config.raft.isEnabled && hasOthers) return void this.#restart({ distrust });
    // Without other members there is no source for the data. But the next process may find the directory intact, since
    // it has no open files from before a remount.
    this.#halt.emit(
      `Stopping, because a write or sync to the disk failed: ${distrust}. The next start checks the data directory`,
    );
  }

  /**
   * Restarts the node, which may join the other cluster instead of its own. Its log decides that, and must be closed
   * first.
   */
  #onForeign(foreign: ForeignCluster): void {
    if (this.#options.isDev) this.#halt.emit(foreign.reason);
    else void this.#restart({ foreign });
  }

  async #restart(reason: Reason): Promise<void> {
    const { config, clock } = this.#options;
    const node = this.#node;
    if (node === undefined) return;
    this.#node = undefined;
    node.release();
    await node.stop(clock.now() + config.limits.shutdownTimeoutMs);
    const started = await this.start(reason);
    if (!started.ok) this.#halt.emit(started.error);
  }
}
