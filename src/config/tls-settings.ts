import { choice, flag, integer, list, mapped, path, text } from "./kinds.ts";

/** TLS of the peer port. */
export const PEER_TLS = {
  isEnabled: flag({
    key: "raft.tls.enabled",
    default: "false",
    help: "enable mutual TLS between peers; implied by auto_tls or its files",
  }),
  caFile: path({
    key: "raft.tls.ca_file",
    isReloadable: true,
    default: "",
    help: "CA certificates for verifying peers",
  }),
  certFile: path({
    key: "raft.tls.cert_file",
    isReloadable: true,
    default: "",
    help: "certificate for the peer port",
  }),
  keyFile: path({
    key: "raft.tls.key_file",
    isReloadable: true,
    default: "",
    help: "private key of raft.tls.cert_file",
  }),
  isPlainAccepted: flag({
    key: "raft.tls.accept_plain",
    default: "false",
    help: "also accept peers without TLS, while you turn TLS on or off one node at a time",
  }),
  isNameChecked: flag({
    key: "raft.tls.verify_peer",
    default: "true",
    help: "require a peer's certificate to match its ID, name, advertised host or konsul://CLUSTER/peer",
  }),
  /** Empty: none. */
  peerName: text({
    key: "raft.tls.peer_name",
    help: "one name that all peers' certificates must have instead, such as server.dc1.consul",
  }),
  minVersion: choice({
    key: "raft.tls.min_version",
    default: "1.3",
    choices: ["1.2", "1.3"],
    help: "minimum TLS version between peers",
  }),
};

/** TLS of the API. */
export const API_TLS = {
  isEnabled: flag({
    key: "tls.enabled",
    default: "false",
    help: "serve the API over HTTPS; implied by a certificate or tls.client_auth",
  }),
  /** 0: off. */
  plainPort: integer({
    key: "tls.plain_port",
    default: "0",
    max: 65_535,
    help: "with tls.enabled: a second port for plain HTTP, while clients migrate to HTTPS; 0: off",
  }),
  /** Empty: the API's addresses. */
  plainHosts: list({
    key: "tls.plain_host",
    default: "",
    help: "listen addresses of tls.plain_port; unset: those in host",
  }),
  certFile: path({ key: "tls.cert_file", isReloadable: true, default: "", help: "certificate for the API" }),
  keyFile: path({ key: "tls.key_file", isReloadable: true, default: "", help: "private key of tls.cert_file" }),
  caFile: path({
    key: "tls.ca_file",
    isReloadable: true,
    default: "",
    help: "CA certificates for verifying clients; needs tls.client_auth",
  }),
  areClientsChecked: mapped(
    choice({
      key: "tls.client_auth",
      default: "off",
      choices: ["off", "require"],
      help: "whether clients must present a certificate; it grants no permission, except through etcd.certificate_tokens",
    }),
    (word) => word === "require",
  ),
};
