import type { ListenOptions } from "../api/http/index.ts";
import type { ServerContext } from "../app/index.ts";
import { ok, type Clock, type Result } from "../base/index.ts";
import type { Config } from "../config/index.ts";
import { Metrics, type Logger } from "../telemetry/index.ts";
import { TlsFiles } from "./tls-files.ts";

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

/** The error is a sentence for the operator. */
export function openTlsFiles({ config, clock, logger }: CertificateOptions): Result<CertificateFiles, string> {
  const metrics = new Metrics();
  const { tls, raft, isClient } = config;
  const common = { clock, logger, metrics };
  const http = tls.isEnabled
    ? TlsFiles.open({ ...common, use: "http", paths: tls, uses: ["serverAuth"] })
    : ok(undefined);
  if (!http.ok) return http;
  // Servers dial and accept. A client agent only dials.
  const uses = isClient ? (["clientAuth"] as const) : (["serverAuth", "clientAuth"] as const);
  const peer =
    raft.tls.isEnabled && (raft.isEnabled || isClient)
      ? TlsFiles.open({ ...common, use: "peer", paths: raft.tls, uses })
      : ok(undefined);
  return peer.ok ? ok({ metrics, http: http.value, peer: peer.value }) : peer;
}

export function certificateEnds({ http, peer }: CertificateFiles): ReturnType<ServerContext["certificateEnds"]> {
  return Object.entries({ http, peer }).flatMap(([use, files]) => (files === undefined ? [] : { use, ...files.end }));
}

/** The TLS options of the HTTP listener. */
export function httpTls({ config }: CertificateOptions, files: TlsFiles | undefined): Pick<ListenOptions, "tls"> {
  if (files === undefined) return {};
  const clients = config.tls.areClientsChecked ? { requestCert: true, rejectUnauthorized: true } : {};
  return {
    tls: () => {
      const { ca, cert, key } = files.current;
      return { cert, key, ...(ca === "" ? {} : { ca }), ...clients };
    },
  };
}
