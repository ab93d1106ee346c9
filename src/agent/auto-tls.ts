import { hostname, networkInterfaces } from "node:os";
import { assert, messageOf, repeat, type Clock } from "../base/index.ts";
import { isCertificateName, type Config } from "../config/index.ts";
import {
  BACKDATE_MS,
  createAuthority,
  issueForServer,
  newKey,
  readAuthority,
  renewalDelay,
  type Authority,
} from "../pki/index.ts";
import type { Logger } from "../telemetry/index.ts";
import type { JoinAddresses } from "./join-addresses.ts";
import { parseHostPort } from "../transport/index.ts";
import type { TlsMaterial } from "./tls-files.ts";

export interface AutoTlsOptions {
  readonly config: Config;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly joins: Pick<JoinAddresses, "fixed">;
}

const POLL_MS = 1000;
const LOOPBACK = ["localhost", "127.0.0.1", "::1"];
/** A host with containers may have hundreds. */
const INTERFACE_ADDRESSES_MAX = 16;

/** What an agent signs with, and the certificate that it has signed for itself. */
interface Issued {
  readonly authority: Authority;
  readonly cert: string;
  readonly key: string;
  /** The settings that it followed from. */
  readonly terms: string;
  /** By the wall clock, which decides about validity, and may be set or stand still. */
  readonly at: number;
  readonly renewAt: number;
}

/**
 * An agent's own certificate and the CA behind it. Renewing needs nothing but this process. Without `auto_tls.ca_key`
 * the CA lives only in memory: a server's signs for client agents, and a client agent's for its own HTTPS port.
 */
export class AutoTls {
  readonly #options: AutoTlsOptions;
  readonly #listeners = new Set<() => void>();
  #issued: Issued;
  #isRenewing = false;
  /** Whether the last renewal has failed. */
  isFailing = false;
  readonly stop: () => void;

  private constructor(options: AutoTlsOptions, issued: Issued) {
    this.#options = options;
    this.#issued = issued;
    const endPolls = repeat(options.clock, POLL_MS, () => this.renewIfDue());
    this.stop = () => {
      endPolls();
      // A renewal that is under way must not open the ports again.
      this.#listeners.clear();
    };
  }

  static async start(options: AutoTlsOptions): Promise<AutoTls> {
    return new AutoTls(options, await issue(options, undefined));
  }

  get authority(): Authority {
    return this.#issued.authority;
  }

  get own(): Pick<TlsMaterial, "cert" | "key"> {
    return { cert: this.#issued.cert, key: this.#issued.key };
  }

  onChange(listener: () => void): void {
    this.#listeners.add(listener);
  }

  renewIfDue(): void {
    const { clock } = this.#options;
    const { terms, at, renewAt } = this.#issued;
    const now = clock.wall();
    const isDue = now >= renewAt || now < at - BACKDATE_MS / 2 || terms !== termsOf(this.#options);
    if (isDue && !this.#isRenewing) void this.#renew();
  }

  async #renew(): Promise<void> {
    this.#isRenewing = true;
    try {
      this.#issued = await issue(this.#options, this.authority);
      for (const listener of this.#listeners) listener();
      this.isFailing = false;
    } catch (cause) {
      this.isFailing = true;
      this.#options.logger.error("Cannot renew the certificate: trying again", { why: messageOf(cause) });
    }
    this.#isRenewing = false;
  }
}

function termsOf({ config, joins }: AutoTlsOptions): string {
  const { ca, caKey, names, lifetimeMs } = config.autoTls;
  return [ca, caKey, lifetimeMs, ...names, config.raft.advertiseAddress, ...joins.fixed].join();
}

async function issue(options: AutoTlsOptions, former: Authority | undefined): Promise<Issued> {
  const { config, clock, joins } = options;
  const [terms, { ca, caKey, lifetimeMs }] = [termsOf(options), config.autoTls];
  const read = caKey === "" ? undefined : readAuthority(ca, caKey);
  assert(read?.ok !== false, "the CA was validated with the configuration");
  const authority = read?.value ?? former ?? (await createAuthority());
  const { privateKey, publicKey } = newKey();
  const now = clock.wall();
  const cert = await issueForServer(authority, ownNames(config, joins.fixed), { publicKey, now, lifetimeMs });
  return { authority, cert, key: privateKey, terms, at: now, renewAt: now + renewalDelay(lifetimeMs, Math.random) };
}

/** All by which peers and clients may reach this agent. A join address may stand for this server through NAT or DNS. */
function ownNames(
  { autoTls, raft, hosts, httpAdvertiseAddress, isClient }: Config,
  joinAddresses: readonly string[],
): readonly string[] {
  const addresses = [httpAdvertiseAddress.replace(/^\w+:\/\//, "")];
  if (!isClient) addresses.push(raft.advertiseAddress, ...joinAddresses);
  const local = Object.values(networkInterfaces())
    .flatMap((all) => all ?? [])
    .filter(({ internal, address }) => !internal && !address.startsWith("fe80:"))
    .map(({ address }) => address);
  const all = [
    ...autoTls.names,
    ...addresses.map((address) => (parseHostPort(address)?.host ?? address).replace(/\.$/, "")),
    ...hosts,
    raft.tls.peerName,
    raft.nodeName,
    hostname(),
    ...LOOPBACK,
    ...local.slice(0, INTERFACE_ADDRESSES_MAX),
  ];
  return [...new Set(all)].filter((name) => isCertificateName(name) && !["0.0.0.0", "::"].includes(name));
}
