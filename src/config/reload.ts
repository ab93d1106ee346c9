import { isObject } from "../base/index.ts";
import { readBackupKeys } from "./backup-keys.ts";
import { tokensOf } from "./findings.ts";
import { pki } from "./lazy-pki.ts";
import { isAclUndecided, type Config } from "./config.ts";
import { isSetting, SETTING_TREE, type Section } from "./settings.ts";

const ACL_KEY = "acl.enabled";

/** The keys of the settings that changed. */
export interface ReloadResult {
  readonly changed: readonly string[];
  /** These keep their old value until a restart. */
  readonly waiting: readonly string[];
}

/**
 * Why an agent must not take this configuration while it runs; undefined: it may.
 * `isSecured`: the agent is a server whose stored state has bootstrapped ACLs.
 */
export function reloadProblem(running: Config, next: Config, isSecured = false): string | undefined {
  const atStart = running.isClient ? undefined : nextStartProblem(running, next, isSecured);
  if (atStart !== undefined) return atStart;
  if (running.autoTls.isEnabled !== next.autoTls.isEnabled) return "turning auto_tls on or off needs a restart";
  if (running.isClient && running.autoTls.isEnabled && ownCertificates(running) !== ownCertificates(next))
    return "changing between a client agent's own certificate and an automatic one needs a restart";
  if (losesBackupKey(running.backup, next.backup))
    return "it lacks the key of the latest backups, which could no longer be restored. Keep that key after the new one, or restart";
  if (running.autoTls.caKey === "") return undefined;
  const areDisjoint = (of: (config: Config) => readonly string[]): boolean =>
    of(running).length > 0 && !of(next).some((one) => of(running).includes(one));
  if (!areDisjoint(fingerprintsOf) && !areDisjoint(({ raft }) => tokensOf(raft))) return undefined;
  return "it shares no CA or no join token with the running one, which would cut this server off. In a rotation, server-transition.yaml comes first";
}

/** A valid configuration with which this server's data directory would not start. */
function nextStartProblem(running: Config, next: Config, isSecured: boolean): string | undefined {
  const consequence = "so this server may not start again with its data";
  // A server that already lacks the setting is reported as `acl_unset`, and must still reload its certificates.
  const losesAclSetting = isAclUndecided(next) && !isAclUndecided(running);
  if (losesAclSetting && (running.acl.isEnabled || isSecured)) return `it lacks acl.enabled, ${consequence}`;
  if (running.raft.isEnabled && next.isClient) return `it is a client agent's, ${consequence}`;
  if (running.raft.isEnabled && !next.raft.isEnabled) return `it opens no peer port, ${consequence}`;
  const ids = [running.raft.nodeId, next.raft.nodeId];
  return ids.includes("") || ids[0] === ids[1] ? undefined : `it has another raft.node_id, ${consequence}`;
}

function losesBackupKey(running: Config["backup"], next: Config["backup"]): boolean {
  if (running.url === "") return false;
  const before = readBackupKeys(running);
  const after = readBackupKeys(next);
  return before.ok && !(after.ok && after.value.includes(before.value[0]));
}

function ownCertificates({ tls, raft }: Config): string {
  return [tls, raft.tls].map(({ certFile }) => certFile !== "").join();
}

function fingerprintsOf({ autoTls }: Config): readonly string[] {
  return pki()
    .rootsIn(autoTls.ca)
    .map((root) => root.fingerprint256);
}

/**
 * Writes the changed reloadable settings into `running`. Every part of the agent reads its settings from this object,
 * and only this function changes it while the agent runs.
 */
export function applyReload(running: Config, next: Config): ReloadResult {
  const changed: string[] = [];
  const waiting: string[] = [];
  const compare = (section: Section, own: object, other: object): void => {
    for (const [name, part] of Object.entries(section)) {
      const before: unknown = Reflect.get(own, name);
      const after: unknown = Reflect.get(other, name);
      if (Bun.deepEquals(before, after, true)) continue;
      if (!isSetting(part)) {
        if (isObject(before) && isObject(after)) compare(part, before, after);
      } else if (part.isReloadable === true) {
        Reflect.set(own, name, after);
        changed.push(part.key);
      } else waiting.push(part.key);
    }
  };
  // The address that was found at startup is no change of `auto`.
  const { advertiseAddress } = (running.isAddressAuto && next.isAddressAuto ? running : next).raft;
  compare(SETTING_TREE, running, { ...next, raft: { ...next.raft, advertiseAddress } });
  // While ACLs stay off, writing or dropping `acl.enabled: false` decides at once whether secured data is accepted.
  if (!running.acl.isEnabled && !next.acl.isEnabled && isAclUndecided(running) !== isAclUndecided(next)) {
    Reflect.set(running, "writtenKeys", [...new Set(running.writtenKeys).symmetricDifference(new Set([ACL_KEY]))]);
    changed.push(ACL_KEY);
  }
  return { changed, waiting };
}
