import type { Config } from "../index.ts";
import type { Registration } from "./definitions.ts";
import type { Settings } from "./settings.ts";
import { domainIn, TILDE } from "./to-konsul.ts";

/** Warnings about combinations of settings that are ineffective. Those that affect security are in `findings.ts`. */
export function warningsOf(
  settings: Settings,
  config: Config,
  registrations: readonly Registration[],
): readonly string[] {
  const warnings: string[] = [];
  if (![undefined, config.dns.domain].includes(domainIn(settings, "alt_domain")))
    warnings.push(`${settings.named("alt_domain")} has no effect: DNS serves ${config.dns.domain} and consul`);
  if (TILDE.test(settings.text("data_dir") ?? ""))
    warnings.push(
      `${settings.named("data_dir")} is in a directory named ~, not in the home directory: use a full path`,
    );
  const ofClients = ["leave_on_terminate", "skip_leave_on_interrupt"].filter((name) => settings.has(name));
  if (!config.isClient && ofClients.length > 0)
    warnings.push(`A server stays a member when it stops, so these have no effect: ${ofClients.join(", ")}`);
  if (config.isClient && settings.has("node_id"))
    warnings.push(`${settings.named("node_id")} has no effect on a client agent: its ID is derived from its key`);
  const tokens = ["acl.tokens.default", "acl_token"].filter((name) => settings.text(name) !== undefined);
  if (config.acl.isEnabled && tokens.length > 0)
    warnings.push(
      `DNS and requests without a token have the permissions of the anonymous token, not those of ${tokens.join(", ")}`,
    );
  const meshed = registrations.filter(({ body }) => ["connect", "proxy"].some((name) => name in body));
  if (meshed.length > 0)
    warnings.push(`Konsul has no service mesh, so these get no proxy: ${meshed.map(({ name }) => name).join(", ")}`);
  return warnings;
}
