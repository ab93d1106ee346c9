import { pathExists } from "../disk/index.ts";
import type { Config } from "./config.ts";

type Report = (key: string, message: string, related?: readonly string[]) => void;

/** The settings for certificates on etcd's port. */
export function checkEtcdClients({ etcd, tls }: Config, report: Report): void {
  const isSecure = etcd.port !== 0 && tls.isEnabled;
  const hasOwnAuth = etcd.clientAuth !== "inherit";
  if (hasOwnAuth && !isSecure)
    report("etcd.client_auth", "needs etcd.port and tls.enabled", ["etcd.port", "tls.enabled"]);
  if (hasOwnAuth && etcd.caFile === "" && tls.caFile === "")
    report("etcd.client_auth", "needs the CA of the clients' certificates: set etcd.ca_file");
  if (etcd.caFile !== "" && !hasOwnAuth)
    report("etcd.ca_file", "has no effect without etcd.client_auth: set it to optional or require", [
      "etcd.client_auth",
    ]);
  else if (etcd.caFile !== "" && !pathExists(etcd.caFile)) report("etcd.ca_file", `${etcd.caFile} does not exist`);
  if (etcd.certFile !== "" || etcd.keyFile !== "")
    for (const [key, path] of Object.entries({ "etcd.cert_file": etcd.certFile, "etcd.key_file": etcd.keyFile })) {
      if (path === "") report(key, "is missing: a certificate needs both etcd.cert_file and etcd.key_file");
      else if (!isSecure) report(key, "needs etcd.port and tls.enabled", ["etcd.port", "tls.enabled"]);
      else if (!pathExists(path)) report(key, `${path} does not exist`);
    }
  // The files may be missing, as their tokens can be created only once the cluster runs.
  const files = Object.entries(etcd.certificateTokenFiles);
  if (files.length > 0 && !(isSecure && (hasOwnAuth || tls.areClientsChecked))) {
    const message =
      "needs etcd.port, tls.enabled, and client certificates: etcd.client_auth, or tls.client_auth set to require";
    report("etcd.certificate_tokens", message, ["etcd.port", "tls.enabled", "tls.client_auth", "etcd.client_auth"]);
  }
  for (const [name] of files.filter(([, file]) => file === ""))
    report("etcd.certificate_tokens", `names no file for ${name}`);
}
