import type { ListenOptions } from "../api/http/index.ts";
import type { ServerContext } from "../app/index.ts";
import { ok, type Clock, type Result } from "../base/index.ts";
import type { Config } from "../config/index.ts";
import { Metrics, type Logger } from "../telemetry/index.ts";
import { TlsFiles, type TlsFilesOptions } from "./tls-files.ts";
import { VERIFY_CLIENTS } from "../transport/index.ts";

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
}

/** A port with TLS. `key` is the section of its settings. */
export interface TlsPort extends Pick<TlsFilesOptions, "use" | "uses" | "paths"> {
  readonly key: string;
}

export function tlsPorts({ tls, raft, isClient }: Config): readonly TlsPort[] {
  const http: TlsPort = { key: "tls", use: "http", paths: tls, uses: ["serverAuth"] };
  // Servers dial and accept. A client agent only dials.
  const uses = isClient ? (["clientAuth"] as const) : (["serverAuth", "clientAuth"] as const);
  const peer: TlsPort = { key: "raft.tls", use: "peer", paths: raft.tls, uses };
  return [...(tls.isEnabled ? [http] : []), ...(raft.tls.isEnabled && (raft.isEnabled || isClient) ? [peer] : [])];
}

/** The error is a sentence for the operator. */
export function openTlsFiles({ config, clock, logger }: CertificateOptions): Result<CertificateFiles, string> {
  const metrics = new Metrics();
  const opened = new Map<TlsPort["use"], TlsFiles>();
  for (const port of tlsPorts(config)) {
    const files = TlsFiles.open({ ...port, clock, logger, metrics });
    if (!files.ok) return files;
    opened.set(port.use, files.value);
  }
  return ok({ metrics, http: opened.get("http"), peer: opened.get("peer") });
}

export function certificateEnds({ http, peer }: CertificateFiles): ReturnType<ServerContext["certificateEnds"]> {
  return Object.entries({ http, peer }).flatMap(([use, files]) => (files === undefined ? [] : { use, ...files.end }));
}

/** The TLS options of the HTTP listener. Every certificate of the CA file is a trust anchor, also an intermediate one. */
export function httpTls({ config }: CertificateOptions, files: TlsFiles | undefined): Pick<ListenOptions, "tls"> {
  if (files === undefined) return {};
  const clients = config.tls.areClientsChecked ? VERIFY_CLIENTS : {};
  return {
    tls: () => {
      const { ca, cert, key } = files.current;
      return { cert, key, ...(ca === "" ? {} : { ca, allowPartialTrustChain: true }), ...clients };
    },
  };
}
