import { memberKey, type MemberKey } from "../../base/index.ts";
import { Connections, machineId } from "../../transport/index.ts";
import type { CertificateFiles } from "../certificates.ts";
import { mintBootId } from "../identity.ts";
import { machineKey } from "./identity.ts";
import { ownMember } from "../node-settings.ts";
import { introduce, peerTls, tokensFor } from "../peer-port.ts";
import type { StartOptions } from "../start-options.ts";

/** How this machine introduces itself to servers. */
export function meetServers(
  options: StartOptions,
  { peer }: CertificateFiles,
): { readonly self: MemberKey; readonly connections: Connections } {
  const { config, clock } = options;
  const tokens = tokensFor(options);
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
  return { self: memberKey(id, incarnation), connections };
}
