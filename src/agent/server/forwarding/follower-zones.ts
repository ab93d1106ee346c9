import { answerForFollower, Zone } from "../../../api/dns/index.ts";
import type { ServerContext } from "../../../app/index.ts";
import { EMPTY_BYTES, format, type LogIndex } from "../../../base/index.ts";
import { dnsDetourFormat, type ZoneSettings } from "../../protocol/dns-detour.ts";
import { aclModeOf } from "../../protocol/follower-origin.ts";
import { dnsPermissions, hasCatalog, zoneOptionsOf } from "../../start-dns.ts";
import { dnsIndexOf, type ServerLookups } from "../dns/dns-lookups.ts";

/** A zone listens to the catalog until this server stops. */
const ZONES_MAX = 64;

/** Answers the DNS queries of servers that are behind, each with that server's own settings. */
export class FollowerZones {
  readonly #context: ServerContext;
  readonly #lookups: ServerLookups;
  readonly #zones = new Map<string, Zone>();

  constructor(context: ServerContext, lookups: ServerLookups) {
    this.#context = context;
    this.#lookups = lookups;
  }

  /** Empty: the follower must answer by itself. @throws MalformedBytes, OutputDenied */
  async serve(body: Uint8Array): Promise<Uint8Array> {
    const { replica, access } = this.#context;
    const { node, aclMode, settings, shownIndex = 0, ...question } = format.decode(dnsDetourFormat, body);
    if (aclMode !== aclModeOf(access)) return EMPTY_BYTES;
    // Only a leader's state is within any `dns.max_stale`.
    if (!replica.isSettledLeader() || !hasCatalog(replica) || replica.fsm.stateIndex < shownIndex) return EMPTY_BYTES;
    const key = JSON.stringify([node, settings]);
    if (!this.#zones.has(key) && this.#zones.size >= ZONES_MAX) return EMPTY_BYTES;
    const zone = this.#zones.getOrInsertComputed(key, () => this.#createZone(node, settings));
    const index = (): LogIndex => dnsIndexOf(replica.fsm);
    return answerForFollower(zone, question, { isRecursive: settings.hasRecursors, index });
  }

  #createZone(node: string, settings: ZoneSettings): Zone {
    const { replica, access, clock, datacenter, random } = this.#context;
    return new Zone({
      ...zoneOptionsOf(settings),
      ...dnsPermissions(replica, access, settings.permissions),
      registry: replica.fsm.registry,
      lookups: this.#lookups.withSettings(settings),
      isReadable: () => hasCatalog(replica),
      datacenter: () => datacenter,
      ownNode: () => node,
      wallMs: () => clock.wall(),
      clock,
      random,
    });
  }
}
