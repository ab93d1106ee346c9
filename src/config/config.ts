import { isLoopback } from "./network.ts";
import type { Setting, ValueOf } from "./setting.ts";
import { isSetting, SETTING_TREE, type Section } from "./settings.ts";

type ValuesOf<Part> = {
  readonly [Name in keyof Part]: Part[Name] extends Setting<infer Value> ? Value : ValuesOf<Part[Name]>;
};

/** The validated configuration of one agent. Durations are in ms, and sizes in bytes. */
export interface Config extends ValuesOf<typeof SETTING_TREE> {
  /** The keys of the settings that the operator wrote, in any source, when the agent started. A reload updates only `acl.enabled`. */
  readonly writtenKeys: readonly string[];
  /** The protections that are on only because other settings ask for them. */
  readonly implications: readonly Implication[];
  /** `raft.advertise_addr` was written as `auto`. A server replaces that with `setOwnAddress`. */
  readonly isAddressAuto: boolean;
}

/** Paths of the TLS files; empty if unset. */
export type TlsPaths = Pick<Config["tls"], "caFile" | "certFile" | "keyFile">;

/** A protection that is on although its switch is not written, because another setting asks for it. */
export interface Implication {
  /** The key of the switch. */
  readonly setting: string;
  /** The key of the first setting that asks for it. */
  readonly by: string;
}

/** Builds the `Config` tree from the value of each setting. */
export function buildConfig(of: ValueOf, writtenKeys: readonly string[], implications: readonly Implication[]): Config {
  const values = valuesIn(SETTING_TREE, of);
  return { ...values, writtenKeys, implications, isAddressAuto: values.raft.advertiseAddress === "auto" };
}

/** Where DNS listens. It cannot ask for a client certificate, so by default only ACLs or `insecure` make it public. */
export function dnsHostsOf({ dns, hosts, acl, isInsecure }: Config): readonly string[] {
  if (dns.hosts.length > 0) return dns.hosts;
  if (acl.isEnabled || isInsecure) return hosts;
  const own = hosts.filter(isLoopback);
  return own.length > 0 ? own : ["127.0.0.1"];
}

/** Replaces `raft.advertise_addr: auto` with the address that was found: at startup, and when the host's address changes. */
export function setOwnAddress({ raft }: Config, address: string): void {
  Reflect.set(raft, "advertiseAddress", address);
}

function valuesIn<Part extends Section>(section: Part, of: ValueOf): ValuesOf<Part>;
function valuesIn(section: Section, of: ValueOf): object {
  return Object.fromEntries(
    Object.entries(section).map(([name, part]) => [name, isSetting(part) ? of(part) : valuesIn(part, of)]),
  );
}

/** ACLs are off, but nobody has written that. Such a server does not start with the data of a secured cluster. */
export function isAclUndecided({ acl, writtenKeys }: Config): boolean {
  return !acl.isEnabled && !writtenKeys.includes("acl.enabled");
}
