import { createHmac } from "node:crypto";
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { decodeCheckedRecord, encodeCheckedRecord, memberKey, messageOf, type MemberKey } from "../../base/index.ts";
import type { AgentTls } from "../../check/index.ts";
import type { Config } from "../../config/index.ts";
import type { Logger } from "../../telemetry/index.ts";
import { Connections, machineId, mintPeerKey, peerKeyFrom, peerKeyOf, type PeerKey } from "../../transport/index.ts";
import type { CertificateFiles } from "../certificates.ts";
import { mintBootId } from "../identity.ts";
import { ownMember } from "../node-settings.ts";
import { introduce, peerTls } from "../peer-port.ts";
import type { StartOptions } from "../start-options.ts";
import { MachineCertificate } from "./machine-certificate.ts";
import type { Dialer } from "./server-connection.ts";

const FILE = "machine.json";
const BOOT_ID = "/proc/sys/kernel/random/boot_id";

export interface MachineIdentityOptions {
  readonly config: Pick<Config, "dataDir" | "raft">;
  readonly logger: Pick<Logger, "warn">;
  /** Nothing is written. */
  readonly isDev: boolean;
  /** Empty: the cluster has no join token. */
  readonly joinToken: string;
}

/**
 * The key that identifies this machine. It is generated once, and stored in the data directory. If it cannot be stored,
 * it is derived from the kernel's boot ID, so that a restarted container is still the same machine.
 *
 * An empty file asks for that derived key to be stored. So a machine that had no data directory keeps its identity when
 * it gets one, as in the Helm chart.
 */
export function machineKey({ config, logger, isDev, joinToken }: MachineIdentityOptions): PeerKey {
  const fromBootId = (): PeerKey => keyFromBootId(config.raft.nodeName, joinToken);
  if (isDev) return fromBootId();
  const file = join(config.dataDir, FILE);
  try {
    const stored = existsSync(file) ? readFileSync(file, "utf8") : undefined;
    if (stored !== undefined && stored !== "") {
      const secret = decodeCheckedRecord(stored)?.get("secret");
      if (typeof secret === "string") return peerKeyOf(secret);
      logger.warn("The machine's key file is corrupt: it joins with a new identity", { file });
    }
    const made = stored === "" ? fromBootId() : mintPeerKey();
    mkdirSync(config.dataDir, { recursive: true, mode: 0o700 });
    writeFileSync(`${file}.new`, encodeCheckedRecord({ secret: made.secret }), { mode: 0o600, flush: true });
    renameSync(`${file}.new`, file);
    return made;
  } catch (cause) {
    const why = messageOf(cause);
    logger.warn("Cannot store the machine's key: its identity changes at the next reboot", { file, why });
    return fromBootId();
  }
}

/** The join token is an input, since any process can read the boot ID. */
function keyFromBootId(name: string, joinToken: string): PeerKey {
  if (!existsSync(BOOT_ID)) return mintPeerKey();
  const boot = readFileSync(BOOT_ID, "utf8");
  return peerKeyFrom(createHmac("sha256", `konsul ${joinToken}`).update(`machine ${name} ${boot}`).digest());
}

/** The identity of this client agent, and the dialer that presents it to servers. */
export function clientDialer(
  options: Pick<StartOptions, "config" | "clock" | "logger" | "isDev" | "tokens">,
  { peer }: CertificateFiles,
): { readonly id: string; readonly self: MemberKey; readonly dialer: Dialer } {
  const { config, clock, tokens } = options;
  const peerKey = machineKey({ ...options, joinToken: tokens("agent")[0] ?? "" });
  const id = machineId(peerKey.publicKey);
  const incarnation = id.replaceAll("-", "").slice(0, 16);
  const self = { ...ownMember(config, { nodeId: id, incarnation }), address: "" };
  const boot = mintBootId();
  const connections = new Connections({
    clock,
    peerKey,
    clusterVersion: () => 0,
    self: () => introduce({ self, boot }, undefined),
    tokens,
    tls: () => peerTls({ config, tls: peer }),
    publicKeyOf: () => "",
    onClosed: () => undefined,
  });
  const certificate =
    peer?.isAutomatic === true ? new MachineCertificate({ clock, config, tokens: () => tokens("agent") }) : undefined;
  return { id, self: memberKey(id, incarnation), dialer: { connections, certificate } };
}

/** What this agent's checks use in a TLS handshake. Undefined without `checks.agent_tls`. */
export function tlsOfChecks({ checks }: CertificateFiles, { certificate }: Dialer): AgentTls | undefined {
  if (checks === undefined || certificate === undefined) return checks?.current;
  return { ...checks.current, ...certificate.current, isAwaited: certificate.current === undefined };
}
