import { AclCache } from "../../../src/agent/client/acl-cache.ts";
import { clientDialer } from "../../../src/agent/client/identity.ts";
import { forwardToServer } from "../../../src/agent/client/forward.ts";
import { Link } from "../../../src/agent/client/link.ts";
import { STREAM_PROTOCOL, type StreamMessage } from "../../../src/agent/protocol/messages.ts";
import { nodeWritesFormat, writtenFormat } from "../../../src/agent/protocol/node-writes.ts";
import { format, pause, type Clock } from "../../../src/base/index.ts";
import { loadConfig } from "../../../src/config/index.ts";
import { encodeCommand, type Command } from "../../../src/fsm/index.ts";

export interface Standing {
  readonly lineage: string;
  readonly index: number;
}

export interface PlayedMachineOptions {
  readonly clock: Clock;
  readonly name: string;
  /** The servers' peer ports. */
  readonly servers: readonly string[];
  /** For automatic certificates. */
  readonly ca?: string;
  /** The copy with which it begins, instead of one that the server would have to send. */
  readonly standing: Standing;
  /** Changes up to this index came from this server, in so many bytes. */
  readonly onRows: (server: string, to: number, bytes: number) => void;
  /** A server has taken the machine in. */
  readonly onWelcome: () => void;
}

const logger = { debug: () => undefined, info: () => undefined, warn: () => undefined, error: () => undefined };
const CALL_MS = 30_000;

/**
 * A machine of which only the connections are real: they are those of an agent, with the second one in reserve. It notes
 * how far its copy would be, and has none.
 */
export class PlayedMachine {
  readonly name: string;
  /** Fetches the permissions of tokens as an agent does, and keeps no rows. */
  readonly acl: AclCache;
  readonly #options: PlayedMachineOptions;
  readonly #link: Link;
  readonly #listed = Promise.withResolvers<undefined>();
  #standing: Standing;

  constructor(options: PlayedMachineOptions) {
    const { clock, name, servers, standing, ca = "" } = options;
    [this.name, this.#options, this.#standing] = [name, options, standing];
    const config = configOf(name, ca);
    const files = ca === "" ? {} : { peer: { isAutomatic: true, current: { ca, cert: "", key: "" } } };
    const { dialer } = clientDialer(
      { config, clock, logger, isDev: true, tokens: () => config.raft.joinTokens },
      files,
    );
    this.#link = new Link({
      clock,
      random: Math.random,
      ...dialer,
      addresses: () => servers,
      hello: () => ({ protocol: STREAM_PROTOCOL, version: "0.3.0", address: "10.0.0.1", meta: [], ...this.#standing }),
      onMessage: (message) => this.#onMessage(message),
      onAlone: () => undefined,
      onServerLost: () => undefined,
      logger,
    });
    this.acl = new AclCache({ states: [], link: this.#link });
  }

  /** Its node is in the registry. */
  get listed(): Promise<undefined> {
    return this.#listed.promise;
  }

  get standing(): Standing {
    return this.#standing;
  }

  get server(): string | undefined {
    return this.#link.server?.key;
  }

  /** Writes what stands on this machine's node. The answer is the index at which copies know it. */
  async write(...commands: readonly Command[]): Promise<number> {
    const body = format.encode(
      nodeWritesFormat,
      commands.map((command) => ({ token: "", command: encodeCommand(command) })),
    );
    for (;;) {
      const outcome = await this.#link.server?.call("write", body, CALL_MS);
      if (outcome?.kind === "answer" && outcome.body.length > 0) {
        const { isDone, index, denied } = format.decode(writtenFormat, outcome.body);
        if (denied.length > 0) throw new Error(`A server refused what ${this.name} wrote: ${denied[0]?.reason}`);
        if (isDone) return index;
      }
      await pause(this.#options.clock, 100);
    }
  }

  /** A client's request, as an agent hands it on. */
  async ask(path: string, init: RequestInit = {}): ReturnType<typeof forwardToServer> {
    const link = { clock: this.#options.clock, link: this.#link, leader: () => undefined };
    const request = new Request(`http://127.0.0.1${path}`, init);
    const effect = request.method === "GET" ? "read" : "write";
    return forwardToServer(link, request, { headers: [...request.headers], effect });
  }

  stop(): void {
    this.#link.stop();
  }

  #onMessage(message: StreamMessage): void {
    if (message.kind === "listed" && message.refusal === "") this.#listed.resolve(undefined);
    if (message.kind === "rights") this.acl.invalidate(message.secretHashes);
    if (message.kind === "pong") this.acl.refreshSome();
    if (message.kind === "welcome") {
      const isSame = message.lineage === this.#standing.lineage;
      this.#standing = { lineage: message.lineage, index: isSame ? this.#standing.index : 0 };
      this.#options.onWelcome();
    }
    if (message.kind !== "rows") return;
    const { from, to, hasMore, rows } = message;
    if (from > this.#standing.index) return this.#link.sayHello();
    if (hasMore) return;
    this.#standing = { ...this.#standing, index: Math.max(to, this.#standing.index) };
    this.#options.onRows(this.server ?? "", to, rows.length);
  }
}

const settings = { client: true, "raft.join_addresses": ["127.0.0.1:7000"], "raft.join_tokens": ["agents"] };
const { value: config } = loadConfig({
  flags: new Map(),
  environment: {},
  file: { name: "", text: JSON.stringify(settings) },
});

function configOf(nodeName: string, ca: string): typeof config {
  return { ...config, raft: { ...config.raft, nodeName }, autoTls: { ...config.autoTls, ca, isEnabled: ca !== "" } };
}
