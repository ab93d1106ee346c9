import { LINK_ACCESSOR_PREFIX } from "../acl/link-token.ts";
import type { DatacenterCommand } from "../datacenters/datacenter-command.ts";

/** Links with the token of this number. */
export function datacenterLink(name: string, number: number, seenAt = 0): DatacenterCommand<"datacenter-link"> {
  const accessor = `${LINK_ACCESSOR_PREFIX}${String(number).padStart(12, "0")}`;
  const route = { addresses: ["https://a:1"], ca: "", hasFixedAddresses: false, hasFixedCa: true };
  const token = { secretHash: String(number).padStart(64, "f"), description: "", detail: "{}" };
  return { kind: "datacenter-link", name, seenAt, link: { clusterId: "c", ...route, secret: "s", accessor }, token };
}

/** One of each kind. */
export function datacenterCommandsOf(name: string, number: number): readonly DatacenterCommand[] {
  return [
    { kind: "datacenter-invite", name, secretHash: "h", expiresAt: 5 },
    datacenterLink(name, number),
    { kind: "datacenter-follow", name, seenAt: number, addresses: ["https://b:1"], ca: "ca" },
    { kind: "datacenter-unlink", name },
  ];
}
