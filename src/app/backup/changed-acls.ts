import { grantsOfToken, policyDetail, rulesOfGrants, tokenDetail } from "../../acl/index.ts";
import { ANONYMOUS, type AclRows } from "../../fsm/index.ts";

/**
 * The names of the ACL objects that a restore would create, delete or change, sorted. Binding rules have IDs, and
 * tokens accessor IDs. Tokens that only one side has are reported as revived or lost instead.
 */
export type ChangedAcls = Readonly<
  Record<"policies" | "roles" | "tokens" | "authMethods" | "bindingRules", readonly string[]>
>;

/** The content of each object of one kind, by its name. It has nothing that every restore changes. */
type Contents = (acl: AclRows) => Iterable<readonly [name: string, content: unknown]>;

const NO_INDEXES = { createIndex: 0, modifyIndex: 0 } as const;
const OBJECTS_PER_STEP = 500;

/** `pause` lets other requests be served. */
export async function changedAcls(
  present: AclRows,
  restored: AclRows,
  pause: () => Promise<void>,
): Promise<ChangedAcls> {
  const digests = async (objects: ReturnType<Contents>): Promise<ReadonlyMap<string, string>> => {
    const found = new Map<string, string>();
    for (const [name, content] of objects) {
      found.set(name, Bun.SHA256.hash(JSON.stringify(content), "base64"));
      if (found.size % OBJECTS_PER_STEP === 0) await pause();
    }
    return found;
  };
  const differing = async (contents: Contents): Promise<readonly string[]> => {
    const before = await digests(contents(present));
    const after = await digests(contents(restored));
    const names = new Set([...before.keys(), ...after.keys()]);
    return [...names].filter((name) => before.get(name) !== after.get(name)).toSorted();
  };
  const isInBoth = (accessor: string): boolean =>
    present.token(accessor)?.secretHash === restored.token(accessor)?.secretHash;
  return {
    policies: await differing(policies),
    roles: await differing(roles),
    tokens: await differing((acl) => tokens(acl, isInBoth)),
    authMethods: await differing((acl) => withoutIndexes(acl.authMethods())),
    bindingRules: await differing((acl) => withoutIndexes(acl.bindingRules())),
  };
}

function* policies(acl: AclRows): ReturnType<Contents> {
  for (const [name, { description, rules }] of acl.policies())
    yield [name, [description, rules, policyDetail(acl, name)]];
}

function* roles(acl: AclRows): ReturnType<Contents> {
  for (const [id, role] of acl.roles())
    yield [role.name, [id, { ...role, ...NO_INDEXES, datacenter: rulesOfGrants(role, role.datacenter) }]];
}

/** The anonymous token exists without a row. */
function* tokens(acl: AclRows, isWanted: (accessor: string) => boolean): ReturnType<Contents> {
  for (const [accessor, { description, expiresAt }] of acl.tokens()) {
    if (accessor !== ANONYMOUS && !isWanted(accessor)) continue;
    const { rules = [], isLocal = false } = tokenDetail(acl, accessor) ?? {};
    yield [accessor, [description, expiresAt, grantsOfToken(acl, accessor), rules, isLocal]];
  }
}

function* withoutIndexes(rows: Iterable<readonly [string, object]>): ReturnType<Contents> {
  for (const [name, row] of rows) yield [name, { ...row, ...NO_INDEXES }];
}
