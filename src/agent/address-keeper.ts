import { X509Certificate } from "node:crypto";
import { isIP } from "node:net";
import { repeat } from "../base/index.ts";
import { isLoopback, setOwnAddress } from "../config/index.ts";
import { readInBackground } from "../disk/index.ts";
import { parseHostPort } from "../transport/index.ts";
import {
  canonical,
  findOwnAddress,
  needsSharedName,
  SYSTEM_NETWORK,
  type HostNetwork,
  type OwnAddress,
} from "./own-address.ts";
import { readKnownPeers } from "./server/membership/known-peers.ts";
import { logCondition } from "./server/monitoring/log-condition.ts";
import type { StartOptions } from "./start-options.ts";
import type { TlsFiles } from "./tls-files.ts";

const POLL_MS = 2_000;
const ADVICE = "restore the address, or restart this server with its new one in raft.advertise_addr and raft.bind_addr";

interface Options extends Pick<StartOptions, "config" | "clock" | "logger" | "joins"> {
  /** The peer port's certificate; undefined: it has none. */
  readonly peerTls: Pick<TlsFiles, "isAutomatic" | "current"> | undefined;
}

/**
 * Notices when the advertised address leaves a running server's host, and replaces one that was found by `auto`. It
 * ignores a name, which peers resolve for each connection, and an address that the host never had, as behind NAT.
 */
export class AddressKeeper {
  readonly #options: Options;
  readonly #network: HostNetwork;
  /** The addresses that this server has advertised while its host had them, oldest first. */
  readonly #held = new Set<string>();
  readonly #stops: readonly (() => void)[];
  /** Why the lost address was not replaced; undefined: it is not lost. */
  #problem: string | undefined;

  constructor(options: Options, network: HostNetwork = SYSTEM_NETWORK) {
    [this.#options, this.#network] = [options, network];
    const { config, clock, logger } = options;
    const { raft } = config;
    const host = hostOf(raft.advertiseAddress);
    const canLeave = raft.isEnabled && isIP(host) > 0 && !isLoopback(host);
    if (canLeave && this.#canList() && this.#isOnHost(raft.advertiseAddress)) this.#held.add(raft.advertiseAddress);
    const lost = {
      isActive: () => this.isLost,
      log: () =>
        logger.warn("This host no longer has the server's address", {
          address: raft.advertiseAddress,
          why: this.#problem,
          advice: ADVICE,
        }),
      logEnd: () => logger.info("The server's address is valid again", { address: raft.advertiseAddress }),
    };
    const isWatched = this.#held.size > 0;
    this.#stops = isWatched ? [repeat(clock, POLL_MS, async () => this.#poll()), logCondition(clock, lost)] : [];
  }

  /** The host no longer has the advertised address. */
  get isLost(): boolean {
    return this.#problem !== undefined;
  }

  stop(): void {
    for (const stop of this.#stops) stop();
  }

  async #poll(): Promise<void> {
    if (!this.#canList()) return;
    const { config, logger } = this.#options;
    // While an interface was down, the search may have chosen another one. So an earlier address wins when it returns.
    const address = [...this.#held].find((one) => this.#isOnHost(one));
    const found: OwnAddress =
      address === undefined ? await this.#search() : { kind: "found", address, source: "an earlier address" };
    this.#problem = found.kind === "found" ? undefined : found.why;
    const from = config.raft.advertiseAddress;
    if (found.kind !== "found" || found.address === from) return;
    logger.warn("This server has a new address", { from, to: found.address, source: found.source });
    this.#held.add(found.address);
    setOwnAddress(config, found.address);
  }

  async #search(): Promise<OwnAddress> {
    const { config, joins } = this.#options;
    const bind = parseHostPort(config.raft.bindAddress);
    if (!config.isAddressAuto || bind === undefined) return { kind: "not-yet", why: "the address is configured" };
    await joins.refresh();
    const knownPeers = await readInBackground(() => readKnownPeers(config.dataDir));
    const isNameShared = needsSharedName(config, joins);
    const search = { bind, joinAddresses: joins.current, isNameShared, knownPeers, isPending: false, isPatient: false };
    const found = await findOwnAddress(search, this.#network);
    if (found.kind !== "found") return found;
    const { address, source } = found;
    if (!this.#isOnHost(address)) return { kind: "not-yet", why: `the search gives only ${address}, by ${source}` };
    if (this.#isCertified(address) || !this.#isCertified(config.raft.advertiseAddress)) return found;
    return { kind: "not-yet", why: `raft.tls.cert_file names the old address, and not the new one, ${address}` };
  }

  /** Peers compare a certificate with the advertised address. With the old one, this server can still dial them. */
  #isCertified(address: string): boolean {
    const { config, peerTls } = this.#options;
    const { isNameChecked, peerName } = config.raft.tls;
    if (peerTls === undefined || peerTls.isAutomatic || !isNameChecked || peerName !== "") return true;
    const host = hostOf(address);
    const certificate = new X509Certificate(peerTls.current.cert);
    return (isIP(host) === 0 ? certificate.checkHost(host) : certificate.checkIP(host)) !== undefined;
  }

  /** Listing the interfaces needs a descriptor and AF_NETLINK, which a systemd unit may forbid. */
  #canList(): boolean {
    try {
      this.#network.addresses();
      return true;
    } catch {
      return false;
    }
  }

  /** A name counts: the search gives one only if it resolves to this host. */
  #isOnHost(address: string): boolean {
    const host = hostOf(address);
    return isIP(host) === 0 || this.#network.addresses().includes(canonical(host));
  }
}

function hostOf(address: string): string {
  return parseHostPort(address)?.host ?? "";
}
