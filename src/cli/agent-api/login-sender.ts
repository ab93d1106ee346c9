import { isTransientStatus } from "../../client/index.ts";
import { say } from "../terminal/messages.ts";
import { clusterOf, hasExpired, type SavedLogin } from "./saved-logins.ts";

type Fetch = (url: string, init: RequestInit) => Promise<Response>;

/** Needs no token, and a client agent forwards it: only a server's response names the cluster. */
export const CLUSTER_PROBE = "/acl/oidc/methods";
const NEEDING_NO_TOKEN = [CLUSTER_PROBE, "/health/live"];

/**
 * Adds the token of a saved login to requests. An address can lead to another cluster than at the login, as a forwarded
 * port does, so it is first asked for its cluster, without the token.
 */
export class LoginSender {
  readonly #logins: readonly SavedLogin[];
  readonly #fetch: Fetch;
  /** By address. */
  readonly #clusters = new Map<string, string>();
  #hasWarned = false;

  constructor(logins: readonly SavedLogin[], fetch: Fetch) {
    this.#logins = logins;
    this.#fetch = fetch;
  }

  /** `address`: the one of `--http-addr` to which the URL belongs. */
  async send(address: string, url: string, init: RequestInit): Promise<Response> {
    if (!this.knows(address) || NEEDING_NO_TOKEN.includes(url.slice(address.length))) return this.#fetch(url, init);
    let cluster = this.#clusters.get(address);
    if (cluster === undefined) {
      const probe = await this.#fetch(`${address}${CLUSTER_PROBE}`, {
        signal: init.signal ?? null,
        redirect: "manual",
      });
      cluster = clusterOf(probe.headers);
      // The outage is the request's failure. Without its token, it could fail for the wrong reason.
      if (cluster === "" && isTransientStatus(probe.status)) return probe;
      await probe.body?.cancel();
      this.#clusters.set(address, cluster);
    }
    return this.#sendWith(this.loginAt(address, cluster), url, init);
  }

  knows(address: string): boolean {
    return this.#logins.some(({ addresses }) => addresses.includes(address));
  }

  loginAt(address: string, cluster: string): SavedLogin | undefined {
    return this.#logins.find((login) => login.cluster === cluster && login.addresses.includes(address));
  }

  async #sendWith(login: SavedLogin | undefined, url: string, init: RequestInit): Promise<Response> {
    if (login === undefined) return this.#fetch(url, init);
    const headers = new Headers(init.headers);
    headers.set("X-Konsul-Token", login.secret);
    try {
      const response = await this.#fetch(url, { ...init, headers });
      if (response.status === 401) this.#warnOf(login);
      return response;
    } catch (cause) {
      // Another cluster may respond when the address is reachable again.
      this.#clusters.clear();
      throw cause;
    }
  }

  #warnOf(login: SavedLogin): void {
    if (this.#hasWarned) return;
    this.#hasWarned = true;
    const what = hasExpired(login) ? `expired at ${login.expires_at}` : "is no longer valid";
    say.warn(`Your login ${what}. Log in again with konsul login`);
  }
}
