import type { ListenOptions } from "../api/http/index.ts";
import type { PortCertificates } from "../app/index.ts";
import { ok, type Clock, type Result } from "../base/index.ts";
import type { Config } from "../config/index.ts";
import { Metrics, type Logger } from "../telemetry/index.ts";
import { AutoTls, type AutoTlsOptions } from "./auto-tls.ts";
import { TlsFiles, type TlsFilesOptions, type TlsMaterial } from "./tls-files.ts";
import { trustEnds, VERIFY_CLIENTS, type TrustEnd } from "../transport/index.ts";

export interface CertificateOptions {
  readonly config: Config;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** The certificates of the HTTP port and of the peer port; undefined: that port has none. */
export interface CertificateFiles {
  readonly metrics: Metrics;
  readonly http: TlsFiles | undefined;
  readonly peer: TlsFiles | undefined;
  /** Those of the HTTP port, as far as the settings of `etcd` name no others. */
  readonly etcd: TlsFiles | undefined;
  /** With `checks.agent_tls`: those of the peer port, or the files of `raft.tls` if that port does not use them. */
  readonly checks: TlsFiles | undefined;
  /** Undefined: this agent signs nothing. */
  readonly auto: AutoTls | undefined;
}

/** A port with TLS. `key` is the section of its settings. */
export interface TlsPort extends Pick<TlsFilesOptions, "use" | "uses" | "paths" | "requiredName" | "isCopy"> {
  readonly key: string;
}

export function tlsPorts(config: Config): readonly TlsPort[] {
  const { tls, raft, etcd, checks, isClient } = config;
  const http: TlsPort = { key: "tls", use: "http", paths: tls, uses: ["serverAuth"] };
  // Servers dial and accept. A client agent only dials.
  const uses = isClient ? (["clientAuth"] as const) : (["serverAuth", "clientAuth"] as const);
  const requiredName = (): string => (isClient || !raft.tls.isNameChecked ? "" : raft.tls.peerName);
  const peer: TlsPort = { key: "raft.tls", use: "peer", paths: raft.tls, uses, requiredName };
  const hasPeerTls = raft.tls.isEnabled && (raft.isEnabled || isClient);
  const ofChecks: TlsPort = { key: "raft.tls", use: "checks", paths: raft.tls, uses: ["clientAuth"] };
  return [
    ...(tls.isEnabled ? [http] : []),
    ...(tls.isEnabled && etcd.port !== 0 ? [etcdPort(config)] : []),
    ...(hasPeerTls ? [peer] : []),
    ...(checks.usesAgentTls && !hasPeerTls ? [ofChecks] : []),
  ];
}

/** The files of the HTTP port, unless `etcd` has its own. A reload may change the paths. */
function etcdPort({ tls, etcd }: Config): TlsPort {
  const paths = {
    get caFile() {
      return etcd.caFile === "" ? tls.caFile : etcd.caFile;
    },
    get certFile() {
      return etcd.certFile === "" ? tls.certFile : etcd.certFile;
    },
    get keyFile() {
      return etcd.certFile === "" ? tls.keyFile : etcd.keyFile;
    },
  };
  const isCopy = (): boolean => etcd.certFile === "" && etcd.clientAuth === "inherit";
  // The HTTP port reports the uses of its own certificate.
  return { key: "etcd", use: "etcd", paths, uses: etcd.certFile === "" ? [] : ["serverAuth"], isCopy };
}

/** The error is a sentence for the operator. */
export async function openTlsFiles(options: AutoTlsOptions): Promise<Result<CertificateFiles, string>> {
  const { config, clock, logger } = options;
  const metrics = new Metrics();
  const { autoTls, isClient, tls } = config;
  const signs = autoTls.isEnabled && (!isClient || (tls.isEnabled && tls.certFile === ""));
  const auto = signs ? await AutoTls.start(options) : undefined;
  const opened = new Map<TlsPort["use"], TlsFiles>();
  for (const port of tlsPorts(config)) {
    const mayLackFiles = autoTls.isEnabled || port.use === "checks";
    const automatic = mayLackFiles ? (): TlsMaterial => automaticMaterial(config, port.use, auto) : undefined;
    const files = TlsFiles.open({ ...port, automatic, clock, logger, metrics });
    if (!files.ok) return files;
    opened.set(port.use, files.value);
    auto?.onChange(() => void files.value.reload());
  }
  const peer = opened.get("peer");
  const checks = config.checks.usesAgentTls ? (peer ?? opened.get("checks")) : undefined;
  return ok({ metrics, http: opened.get("http"), peer, etcd: opened.get("etcd"), checks, auto });
}

/** The cluster's CA never admits a client to the API, and a client agent gets its peer certificate from a server. */
function automaticMaterial({ autoTls, isClient }: Config, use: TlsPort["use"], auto: AutoTls | undefined): TlsMaterial {
  if (auto === undefined || (isClient && use === "peer"))
    return { ca: use === "peer" ? autoTls.ca : "", cert: "", key: "" };
  if (use === "http" || use === "etcd") return { ca: "", ...auto.own };
  return { ca: autoTls.caKey === "" ? `${autoTls.ca}\n${auto.authority.root.toString()}` : autoTls.ca, ...auto.own };
}

export async function reloadCertificates({ http, peer, etcd, checks, auto }: CertificateFiles): Promise<void> {
  auto?.renewIfDue();
  await Promise.all([http?.reload(), (peer ?? checks)?.reload(), etcd?.reload()]);
}

export function stopCertificates({ http, peer, etcd, checks, auto }: CertificateFiles): void {
  for (const part of [http, peer ?? checks, etcd, auto]) part?.stop();
}

export function certificateEnds({ http, peer, etcd, checks, auto }: CertificateFiles): readonly PortCertificates[] {
  return Object.entries({ http, peer, etcd, checks: peer ? undefined : checks }).flatMap(([use, files]) => {
    if (files === undefined || files.isCopy) return [];
    const { current } = files;
    if (files.isAutomatic && auto?.isFailing === true) return { use, ends: trustEnds(current), isRenewalFailing: true };
    // An automatic certificate is renewed. An operator's CA is not.
    const ends = ENDS.get(current) ?? trustEnds(files.isAutomatic ? { cert: "", ca: current.ca } : current);
    ENDS.set(current, ends);
    return { use, ends };
  });
}

/** The table of problems asks twice a second, which is too often to parse certificates. */
const ENDS = new WeakMap<TlsMaterial, readonly TrustEnd[]>();

/** The TLS options of the HTTP listener. */
export function httpTls({ config }: CertificateOptions, files: TlsFiles | undefined): Pick<ListenOptions, "tls"> {
  return files === undefined ? {} : listenerTls(files, config.tls.areClientsChecked ? VERIFY_CLIENTS : {});
}

/** Those of etcd's port, whose listener itself closes a connection with a certificate that is not valid. */
export function etcdTls(options: CertificateOptions, { etcd }: CertificateFiles): Pick<ListenOptions, "tls"> {
  if (etcd === undefined || options.config.etcd.clientAuth === "inherit") return httpTls(options, etcd);
  return listenerTls(etcd, { ...VERIFY_CLIENTS, rejectUnauthorized: options.config.etcd.clientAuth === "require" });
}

/** Every certificate of the CA file is a trust anchor, also an intermediate one. */
function listenerTls(files: TlsFiles, clients: { readonly rejectUnauthorized?: boolean }): Pick<ListenOptions, "tls"> {
  return {
    tls: () => {
      const { ca, cert, key } = files.current;
      return { cert, key, ...(ca === "" ? {} : { ca, allowPartialTrustChain: true }), ...clients };
    },
  };
}
