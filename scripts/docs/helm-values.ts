import { readFileSync } from "node:fs";
import { join } from "node:path";
import { code, plain, table } from "./markdown.ts";

const VALUES = join(import.meta.dir, "..", "..", "deploy", "helm", "konsul", "values.yaml");

/** For the values that have no comment in values.yaml, because Kubernetes defines them or their name says it all. */
const DESCRIPTIONS: Readonly<Record<string, string>> = {
  "image.pullPolicy": "Pull policy of the image.",
  imagePullSecrets: "Secrets for pulling the image.",
  "joinToken.key": "Key of the join token in the secret.",
  "joinToken.value": "The join token, if `existingSecret` is empty.",
  "tls.peers.secret": "Secret with the certificate for the peer port.",
  "tls.api.secret": "Secret with the certificate for the HTTP API.",
  insecure: "Allows an API without ACLs.",
  "service.port": "Port of the HTTP API.",
  "service.annotations": "Annotations of the Service.",
  "persistence.size": "Size of each server's volume.",
  "podDisruptionBudget.enabled": "Creates a PodDisruptionBudget for the servers.",
  priorityClassName: "Priority class of the servers.",
  nodeSelector: "Node selector of the servers.",
  tolerations: "Tolerations of the servers and the jobs.",
  podAnnotations: "Annotations of the server pods.",
  podLabels: "Labels of the server pods.",
  "jobs.podAnnotations": "Annotations of those pods.",
  "jobs.podLabels": "Labels of those pods.",
  "agents.affinity": "Affinity of the client agents.",
  "agents.priorityClassName": "Priority class of the client agents.",
  "agents.podAnnotations": "Annotations of the client agents' pods.",
  "agents.podLabels": "Labels of the client agents' pods.",
  extraVolumeMounts: "Additional volume mounts of the server container.",
  extraContainers: "Sidecar containers of the server pods.",
  "agents.dnsPort": "Host port of a client agent's DNS server.",
  "agents.nodeSelector": "Node selector of the client agents.",
  "agents.tolerations": "Tolerations of the client agents.",
  "backup.schedule": "Schedule of the CronJob.",
  "backup.keep": "Number of files that the CronJob retains.",
  "serviceMonitor.interval": "Scrape interval.",
  "prometheusRule.enabled": "Installs the [alerts](metrics.md#alerts) as a PrometheusRule.",
};

/** All values of the chart. The comment on a mapping goes to its first value. */
export function helmValuesReference(): string {
  const rows: (readonly string[])[] = [];
  let [path, comments]: [string[], string[]] = [[], []];
  for (const line of readFileSync(VALUES, "utf8").split("\n")) {
    // A comment with a wider gap is an example that is commented out.
    const comment = /^ *# (\S.*)$/.exec(line)?.[1];
    if (comment !== undefined) comments.push(plain(comment));
    const [, indent, key, value] = /^( *)(\w+):(?: (.+))?$/.exec(line) ?? [];
    if (indent === undefined || key === undefined) continue;
    path = [...path.slice(0, indent.length / 2), key];
    if (value === undefined) continue;
    const name = path.join(".");
    const description = comments.join(" ") || DESCRIPTIONS[name];
    if (description === undefined) throw new Error(`Add a comment above ${name} in deploy/helm/konsul/values.yaml`);
    rows.push([code(name), code(value), description]);
    comments = [];
  }
  return table(["Value", "Default", "Description"], rows);
}
