// A backup's rows as this cluster restores them. Whether a policy or an identity applies in this datacenter is stored
// when it is written, so it is decided again. Secrets that the backup lacks are taken from the present tokens.
import {
  grantsOfToken,
  loginDenialsIn,
  policyDetail,
  rulesOfGrants,
  tokenDetail,
  toNativeRules,
} from "../../acl/index.ts";
import {
  ACL_LIMITS,
  BackupRows,
  readState,
  RestoreFailed,
  SURVIVOR_LOGS,
  WITHHELD_SECRET,
  type AclPolicyRow,
  type AclRule,
  type AclTokenRow,
  type Adaptation,
  type RowBatch,
} from "../../fsm/index.ts";
import { isElsewhere } from "../consul-policy.ts";
import type { Context, ServerContext } from "../context.ts";
import { ApiError } from "../errors.ts";
import { LAST_BACKUP } from "../insight/backup-records.ts";
import { hashSecret } from "../secret-hash.ts";
import type { NamedToken } from "./backup-effects.ts";
import { withFields } from "./withheld-secrets.ts";

export type Cluster = Pick<Context, "replica" | "datacenter"> & Partial<Pick<ServerContext, "refusesSecuredData">>;

const SECURED =
  "The backup is of a cluster with ACLs, but acl.enabled is not set on this server, which would serve all data to anyone and refuse its next start. Nothing was changed. Set acl.enabled on all servers, to true or to false, or restore only the keys with --prefix ''";

export class RestoredRows extends BackupRows {
  /** The tokens whose secret neither the backup nor this cluster has. Complete after `end`. */
  readonly withoutSecret: readonly NamedToken[];
  readonly #refusesSecuredData: boolean;

  constructor(cluster: Cluster) {
    const { replica, datacenter } = cluster;
    const withoutSecret: NamedToken[] = [];
    super(readState, {
      policy: (row, detail) => policyHere(cluster, row, detail),
      role: (row) => ({ ...row, datacenter }),
      tokenDetail: (accessor, row, stored) => {
        const detail = tokenDetailHere(cluster, row, stored);
        if (tokenDetail({ detail: () => detail }, accessor)?.secret !== WITHHELD_SECRET) return checkedSize(detail);
        const secret = presentSecret(cluster, row);
        if (secret === undefined) withoutSecret.push({ accessor, description: row.description });
        return checkedSize(withFields(detail, { secret: secret ?? WITHHELD_SECRET }));
      },
      keptSettings: [LAST_BACKUP, SURVIVOR_LOGS],
      presentSetting: (name) => replica.fsm.settings(name),
    });
    this.withoutSecret = withoutSecret;
    this.#refusesSecuredData = cluster.refusesSecuredData === true;
  }

  /** @throws ApiError, RestoreFailed */
  override *end(claim: Parameters<BackupRows["end"]>[0]): IterableIterator<RowBatch> {
    yield* super.end(claim);
    if (this.isSecured && this.#refusesSecuredData) throw new ApiError("conflict", SECURED);
  }
}

function policyHere(cluster: Cluster, row: AclPolicyRow, stored: string): ReturnType<Adaptation["policy"]> {
  const { rules = "", rulesElsewhere, datacenters = [] } = policyDetail({ detail: () => stored }, "") ?? {};
  if (isElsewhere(cluster, datacenters) === (rulesElsewhere !== undefined)) return { row, detail: stored };
  const detail = checkedSize(
    withFields(stored, {
      rules: rulesElsewhere ?? "",
      rulesElsewhere: rulesElsewhere === undefined ? rules : undefined,
    }),
  );
  return { row: { ...row, rules: shownRules(rulesElsewhere ?? "") }, detail };
}

/** Only the text authorizes. An earlier release may have stored one that would not be accepted as a new one. */
function shownRules(text: string): readonly AclRule[] {
  try {
    return toNativeRules(text).slice(0, ACL_LIMITS.rulesMax);
  } catch (cause) {
    if (cause instanceof SyntaxError) return [];
    throw cause;
  }
}

function tokenDetailHere({ datacenter }: Cluster, row: AclTokenRow, stored: string): string {
  const acl = { token: () => row, detail: () => stored, links: () => ({ roles: [] }) };
  const grants = grantsOfToken(acl, "");
  const isLimited =
    grants.nodeIdentities.some((one) => one.datacenter !== "") ||
    [...grants.serviceIdentities, ...grants.templatedPolicies].some(({ datacenters }) => datacenters.length > 0);
  if (!isLimited) return stored;
  const granted = rulesOfGrants(grants, datacenter).flatMap(({ rules }) => rules);
  const denials = loginDenialsIn(tokenDetail(acl, "")?.rules ?? []);
  return withFields(stored, { rules: [...new Set([...granted, ...denials])] });
}

function presentSecret({ replica }: Cluster, { secretHash }: AclTokenRow): string | undefined {
  const { acl } = replica.fsm;
  const secret = tokenDetail(acl, acl.identify(secretHash)?.accessor ?? "")?.secret;
  return hashSecret(secret) === secretHash ? secret : undefined;
}

/** @throws RestoreFailed */
function checkedSize(detail: string): string {
  if (Buffer.byteLength(detail) <= ACL_LIMITS.detailBytesMax) return detail;
  throw new RestoreFailed("the rules of a token or policy would be too large in a datacenter of this name");
}
