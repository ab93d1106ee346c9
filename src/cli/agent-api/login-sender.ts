import { isTransientStatus, type Credentials } from "../../client/index.ts";
import { say } from "../terminal/messages.ts";
import { RenewedToken } from "./renewed-token.ts";
import { clusterOf, hasExpired, loginsFile, loginsIn, readLogins, type SavedLogin } from "./saved-logins.ts";

type Fetch = (url: string, init: RequestInit) => Promise<Response>;

/** Needs no token, and a client agent forwards it: only a server's response names the cluster. */
export const CLUSTER_PROBE = "/acl/oidc/methods";
const TOKEN_HEADER = "X-Konsul-Token";
const NEEDING_NO_TOKEN = [CLUSTER_PROBE, "/health/live"];

/**
 * Adds the token of a saved login to requests. An address can lead to another cluster than at the login, as a forwarded
 * port does, so it is first asked for its cluster, without the token.
 *
 * The secret is thus known only with the address. The token that `Transport` holds is the number of a revision of the
 * logins, which `send` replaces with the secret. So a retry that must keep its token also keeps its login.
 */
export class LoginSender {
  readonly token: RenewedToken;
  readonly #addresses: readonly string[];
  /** Each has the newest login for each address and cluster. A logout removes none: that would mean anonymous. */
  readonly #revisions: (readonly SavedLogin[])[] = [];
  readonly #fetch: Fetch;
  /** By address. */
  readonly #clusters = new Map<string, string>();
  #rejected: SavedLogin | undefined;
  #reported: SavedLogin | undefined;

  private constructor(addresses: readonly string[], logins: readonly SavedLogin[], file: string, fetch: Fetch) {
    this.#addresses = addresses;
    this.#fetch = fetch;
    const read = (): string => this.#revise(this.#revisions.length === 0 ? logins : loginsIn(file));
    this.token = new RenewedToken({ name: file, read, onEnded: () => this.#warn() });
  }

  /** Creates the sender for these addresses. Returns undefined if no login is saved for them. */
  static at(addresses: readonly string[], fetch: Fetch): LoginSender | undefined {
    const file = loginsFile();
    const logins = readLogins();
    const isKnown = logins.some((login) => login.addresses.some((address) => addresses.includes(address)));
    return file !== undefined && isKnown ? new LoginSender(addresses, logins, file, fetch) : undefined;
  }

  async send(url: string, given: RequestInit): Promise<Response> {
    const address = addressOf(url, this.#addresses);
    const headers = new Headers(given.headers);
    const revision = headers.get(TOKEN_HEADER) ?? "";
    headers.delete(TOKEN_HEADER);
    const init = { ...given, headers };
    const isKnown = this.#logins(revision).some(({ addresses }) => addresses.includes(address));
    if (!isKnown || NEEDING_NO_TOKEN.includes(url.slice(address.length))) return this.#fetch(url, init);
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
    return this.#sendWith(this.loginAt(address, cluster, revision), url, init);
  }

  loginAt(address: string, cluster: string, revision = this.token.current): SavedLogin | undefined {
    return loginAt(this.#logins(revision), address, cluster);
  }

  /** The secrets themselves, for a client of one address whose cluster is known. */
  credentialsAt(address: string, cluster: string): Credentials {
    return {
      secret: async (signal) => this.loginAt(address, cluster, await this.token.secret(signal))?.secret,
      onUnknown: (secret) => {
        if (secret === this.loginAt(address, cluster)?.secret) this.token.onUnknown(this.token.current);
      },
    };
  }

  #logins(revision: string): readonly SavedLogin[] {
    return this.#revisions[Number.parseInt(revision, 10)] ?? [];
  }

  /** Adds a revision if a login at one of the addresses is new. Returns the number of the latest. */
  #revise(saved: readonly SavedLogin[]): string {
    const latest = this.#revisions.at(-1) ?? [];
    const added = this.#addresses.flatMap((address) =>
      saved
        .filter((one) => one.addresses.includes(address))
        .filter((one) => one.secret !== loginAt(latest, address, one.cluster)?.secret)
        .map(({ cluster, secret, expires_at }) => ({ addresses: [address], cluster, secret, expires_at })),
    );
    const kept = latest.filter(({ addresses: [address = ""], cluster }) => !loginAt(added, address, cluster));
    if (added.length > 0) this.#revisions.push([...added, ...kept]);
    return String(this.#revisions.length - 1);
  }

  async #sendWith(login: SavedLogin | undefined, url: string, init: RequestInit): Promise<Response> {
    if (login === undefined) return this.#fetch(url, init);
    const headers = new Headers(init.headers);
    headers.set(TOKEN_HEADER, login.secret);
    try {
      const response = await this.#fetch(url, { ...init, headers });
      if (response.status === 401) this.#rejected = login;
      return response;
    } catch (cause) {
      // Another cluster may respond when the address is reachable again.
      this.#clusters.clear();
      throw cause;
    }
  }

  #warn(): void {
    const login = this.#rejected;
    if (login === undefined || login.secret === this.#reported?.secret) return;
    this.#reported = login;
    const what = hasExpired(login) ? `expired at ${login.expires_at}` : "is no longer valid";
    say.warn(`Your login ${what}. Log in again with konsul login`);
  }
}

/** The one of `--http-addr` to which a URL belongs. */
export function addressOf(url: string, addresses: readonly string[]): string {
  return addresses.find((address) => url.startsWith(`${address}/`)) ?? "";
}

function loginAt(logins: readonly SavedLogin[], address: string, cluster: string): SavedLogin | undefined {
  return logins.find((login) => login.cluster === cluster && login.addresses.includes(address));
}
