import { printError } from "../output.ts";
import type { Registration } from "../../../config/consul/index.ts";
import type { LocalApi } from "./local-api.ts";

const RETRY_MS = 200;
/** Tokens for services are often created after the servers start. */
const REJECTED_RETRY_MS = 60_000;

/** The services and checks in this agent's configuration files. */
export interface FileDefinitions {
  readonly registrations: readonly Registration[];
  /** For definitions without a token; undefined: the bootstrap token is used. */
  readonly token: string | undefined;
}

/**
 * Registers the services and checks of configuration files on this agent, and deregisters those removed from the files.
 */
export class FileServices {
  readonly #api: LocalApi;
  /** The path that deregisters each, with its token. */
  readonly #known = new Map<string, string>();
  /** The latest definitions. */
  #wanted: FileDefinitions | undefined;
  #again: Timer | undefined;

  constructor(api: LocalApi) {
    this.#api = api;
  }

  /** Returns the errors of rejected registrations, if any. A later call cancels an earlier one. */
  async apply(services: FileDefinitions): Promise<string | undefined> {
    clearTimeout(this.#again);
    this.#wanted = services;
    const rejections: string[] = [];
    const put = async (path: string, token: string, { at, body }: { at: string; body?: string }): Promise<boolean> => {
      const rejection = await this.#put(services, { path, token, body });
      if (rejection !== undefined) rejections.push(`${at}: ${rejection}`);
      return rejection === undefined;
    };
    const gone = new Map(this.#known);
    for (const { kind, id, body, at, ...given } of services.registrations) {
      if (this.#wanted !== services) return undefined;
      const token = given.token ?? services.token ?? this.#api.bootstrapToken;
      const path = `${kind}/deregister/${encodeURIComponent(id)}`;
      gone.delete(path);
      // It may be registered even if the response is lost.
      this.#known.set(path, token);
      await put(`${kind}/register`, token, { at, body: JSON.stringify(body) });
    }
    for (const [path, token] of gone) if (await put(path, token, { at: path })) this.#known.delete(path);
    if (rejections.length === 0 || this.#wanted !== services) return undefined;
    for (const rejection of rejections) printError(`==> ${rejection}`);
    this.#again = setTimeout(() => void this.apply(services), REJECTED_RETRY_MS);
    this.#again.unref();
    return rejections.join("\n");
  }

  /** Retries while the agent is not listening or has no cluster. Returns the reason of a rejection. */
  async #put(
    services: FileDefinitions,
    { path, token, body = "" }: { readonly path: string; readonly token: string; readonly body?: string | undefined },
  ): Promise<string | undefined> {
    while (this.#wanted === services) {
      const headers = token === "" ? {} : { "X-Consul-Token": token };
      const response = await fetch(`${this.#api.url}/v1/agent/${path}`, {
        method: "PUT",
        body,
        headers,
        tls: this.#api.tls,
      }).catch(() => undefined);
      if (response?.ok === true || response?.status === 404) return undefined;
      const rejected = response === undefined || response.status >= 500 ? undefined : await response.text();
      // The cluster creates its bootstrap token shortly after it starts.
      if (rejected !== undefined && !rejected.startsWith("ACL system must be bootstrapped")) return rejected;
      await Bun.sleep(RETRY_MS);
    }
    return "the files were read again";
  }
}
