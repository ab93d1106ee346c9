import { messageOf } from "../base/index.ts";
import { pki } from "./lazy-pki.ts";
import type { Config } from "./config.ts";

type Report = (key: string, message: string) => void;

export function checkAutoTls({ autoTls, raft, tls, isClient, writtenKeys }: Config, report: Report): void {
  const { isEnabled, ca, caKey } = autoTls;
  const written = writtenKeys.filter((key) => key.startsWith("auto_tls.") && key !== "auto_tls.enabled");
  if (!isEnabled) {
    for (const key of written) report(key, "has no effect without auto_tls.enabled: remove it, or set auto_tls.ca");
    return;
  }
  if (!raft.tls.isEnabled) report("raft.tls.enabled", "must not be false with auto_tls: remove one of the two");
  if (!isClient && !raft.isEnabled && !tls.isEnabled && !writtenKeys.includes("tls.enabled"))
    report("auto_tls", "protects nothing, because this server has no peers: set tls.enabled to true, or to false");
  const caProblem = ca === "" ? undefined : rootsProblem(ca);
  if (caProblem !== undefined) return report("auto_tls.ca", caProblem);
  if (isClient) {
    for (const key of written.filter((one) => one !== "auto_tls.ca"))
      report(key, "applies only to servers, but client is set: a client agent needs client.yaml, not server.yaml");
  } else if (caKey !== "") {
    const authority = pki().readAuthority(ca, caKey);
    if (!authority.ok) report("auto_tls.ca_key", authority.error);
  } else if (raft.tls.certFile === "") {
    report("auto_tls.ca_key", "is missing: a server needs server.yaml, not client.yaml, or else raft.tls.cert_file");
  }
}

function rootsProblem(ca: string): string | undefined {
  try {
    const hasRoot = pki()
      .rootsIn(ca)
      .some((root) => root.ca);
    return hasRoot ? undefined : "must be the PEM text of a CA certificate; for a file, use raft.tls.ca_file";
  } catch (cause) {
    return `has a damaged certificate (${messageOf(cause)}): copy the file again`;
  }
}

/** The files of a port that `auto_tls` makes optional. */
export function automaticFiles({ autoTls, isClient }: Config, port: "tls" | "raft.tls"): readonly string[] {
  if (!autoTls.isEnabled) return [];
  const own = isClient || autoTls.caKey !== "" || port === "raft.tls" ? ["cert_file", "key_file"] : [];
  return port === "raft.tls" && autoTls.ca !== "" ? [...own, "ca_file"] : own;
}
