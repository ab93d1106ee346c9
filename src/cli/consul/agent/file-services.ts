import { problem } from "../output.ts";
import type { Registration } from "../../../config/consul/index.ts";
import type { OwnApi } from "./own-api.ts";

const ASK_AGAIN_MS = 200;
/** Tokens for services are often created after the servers start. */
const REFUSED_AGAIN_MS = 60_000;

/** The services and checks in this agent's configuration files. */
export interface OwnServices {
  readonly registrations: readonly Registration[];
  /** For definitions without a token; undefined: the bootstrap token is used. */
  readonly token: string | undefined;
}

/**
 * Registers the services and checks of configuration files on this agent, and deregisters those removed from the files.
 */
export class FileServices {
  readonly #api: OwnApi;
  /** The path that deregisters each, with its token. */
  readonly #known = new Map<string, string>();
  /** The latest definitions. */
  #wanted: OwnServices | undefined;
  #again: Timer | undefined;

  constructor(api: OwnApi) {
    this.#api = api;
  }

  /** Returns the errors of rejected registrations, if any. A later call cancels an earlier one. */
  async apply(services: OwnServices): Promise<string | undefined> {
    clearTimeout(this.#again);
    this.#wanted = services;
    const refusals: string[] = [];
    const put = async (path: string, token: string, { at, body }: { at: string; body?: string }): Promise<boolean> => {
      const refusal = await this.#put(services, { path, token, body });
      if (refusal !== undefined) refusals.push(`${at}: ${refusal}`);
      return refusal === undefined;
    };
    const gone = new Map(this.#known);
    for (const { kind, id, body, at, ...given } of services.registrations) {
      if (this.#wanted !== services) return undefined;
      const token = given.token ?? services.token ?? this.#api.firstToken;
      const path = `${kind}/deregister/${encodeURIComponent(id)}`;
      gone.delete(path);
      // It may be registered even if the response is lost.
      this.#known.set(path, token);
      await put(`${kind}/register`, token, { at, body: JSON.stringify(body) });
    }
    for (const [path, token] of gone) if (await put(path, token, { at: path })) this.#known.delete(path);
    if (refusals.length === 0 || this.#wanted !== services) return undefined;
    for (const refusal of refusals) problem(`==> ${refusal}`);
    this.#again = setTimeout(() => void this.apply(services), REFUSED_AGAIN_MS);
    this.#again.unref();
    return refusals.join("\n");
  }

  /** Retries while the agent is not listening or has no cluster. Returns the reason of a rejection. */
  async #put(
    services: OwnServices,
    { path, token, body = "" }: { readonly path: string; readonly token: string; readonly body?: string | undefined },
  ): Promise<string | undefined> {
    while (this.#wanted === services) {
      const headers = token === "" ? {} : { "X-Consul-Token": token };
      const answer = await fetch(`${this.#api.url}/v1/agent/${path}`, {
        method: "PUT",
        body,
        headers,
        tls: this.#api.tls,
      }).catch(() => undefined);
      if (answer?.ok === true || answer?.status === 404) return undefined;
      const refused = answer === undefined || answer.status >= 500 ? undefined : await answer.text();
      // The cluster creates its bootstrap token shortly after it starts.
      if (refused !== undefined && !refused.startsWith("ACL system must be bootstrapped")) return refused;
      await Bun.sleep(ASK_AGAIN_MS);
    }
    return "the files were read again";
  }
}
