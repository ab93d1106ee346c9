const NO_MESH = "Konsul has no service mesh";
const NO_ENTERPRISE = "Konsul has nothing like this part of Consul Enterprise";
const NO_PEERS = "Konsul has no peering: link the clusters with konsul datacenter invite";

/** Consul commands that Konsul lacks, and their alternatives. */
export const UNSUPPORTED: Readonly<Record<string, string>> = {
  "acl translate-rules": "Konsul supports only the current rule syntax",
  config: NO_MESH,
  connect: NO_MESH,
  exec: "Konsul runs no commands on other machines: use ssh, or consul watch -type=event on each of them",
  intention: NO_MESH,
  keyring:
    "Konsul has no gossip, and so no keys for it: certificates secure the traffic between servers, see konsul tls cert create",
  license: "Konsul needs no licence",
  namespace: NO_ENTERPRISE,
  "operator area": NO_ENTERPRISE,
  "operator audit": "The agent's log names each denied request: see consul monitor",
  "operator utilization": NO_ENTERPRISE,
  partition: NO_ENTERPRISE,
  peering: NO_PEERS,
  resource: "Konsul has no resources of Consul's second catalog: use consul catalog and consul services",
  rtt: "Konsul has no network coordinates: use ping",
  "services export": NO_PEERS,
  "services exported-services": NO_PEERS,
  "tls cert renew": "Create a new certificate with consul tls cert create",
  "snapshot agent": "Set backup.url on the servers, which then back up continuously",
  "snapshot decode": "Use consul snapshot inspect, or konsul kv export for the keys",
  troubleshoot: "Konsul has no service mesh: konsul health lists the cluster's problems",
};

/** Commands that users try, but that Consul does not have either. */
const COMMON_MISTAKES: typeof UNSUPPORTED = {
  "catalog service": "Show the instances of a service with konsul service get NAME",
  "kv list": "List keys with consul kv get -keys PREFIX",
  "kv set": "Write a key with consul kv put KEY VALUE",
  "services list": "List services with consul catalog services",
  session: "Create a session with consul lock, or with PUT /v1/session/create",
  status: "See consul members, or konsul cluster status",
};

interface Unsupported {
  readonly name: string;
  readonly why: string;
  /** Consul does not know the command either. */
  readonly isUnknown: boolean;
}

/** The unsupported command that the arguments begin with, and the explanation; undefined: none matches. */
export function unsupportedCommand(args: readonly string[]): Unsupported | undefined {
  const names = [3, 2, 1].map((length) => args.slice(0, length).join(" "));
  const all = { ...UNSUPPORTED, ...COMMON_MISTAKES };
  const name = names.find((one) => Object.hasOwn(all, one));
  if (name === undefined) return undefined;
  return { name, why: all[name] ?? "", isUnknown: !name.includes(" ") && Object.hasOwn(COMMON_MISTAKES, name) };
}
