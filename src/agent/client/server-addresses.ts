import { join } from "node:path";
import type { StartOptions } from "../start-options.ts";
import { StateFile } from "./state-file.ts";

/**
 * Where a client agent looks for servers: at its join addresses, and at the members that a server has named. An agent
 * without join addresses stores the members, so that it rejoins after a restart.
 */
export class ServerAddresses {
  readonly #configured: () => readonly string[];
  readonly #file: StateFile;
  /** From join requests. They stay, since the members' own addresses may be unreachable from here. */
  readonly #joined = new Set<string>();
  #members: readonly string[] = [];

  constructor({ config, logger, isDev, joins }: Pick<StartOptions, "config" | "logger" | "isDev" | "joins">) {
    this.#configured = () => joins.current;
    const isStored = !isDev && !joins.isConfigured;
    this.#file = new StateFile(isStored ? join(config.dataDir, "servers.json") : undefined, (why) =>
      logger.warn("Cannot persist the addresses of the servers", { why }),
    );
    const stored = this.#file.read((fields) => fields.get("addresses"));
    if (Array.isArray(stored)) this.#members = stored.map(String);
  }

  get all(): readonly string[] {
    return [...new Set([...this.#configured(), ...this.#joined, ...this.#members])];
  }

  add(address: string): void {
    this.#joined.add(address);
  }

  delete(address: string): void {
    this.#joined.delete(address);
  }

  setMembers(addresses: readonly string[]): void {
    this.#members = addresses;
    this.#file.write({ addresses: this.all });
  }

  /** After the machine has left the cluster, it waits for a join again. */
  forget(): void {
    this.#file.write({ addresses: [] });
  }
}
