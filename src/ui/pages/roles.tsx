import type { JSX } from "preact";
import { etcdNameOf } from "../../base/etcd-names.ts";
import { plural } from "../../base/quantity-text.ts";
import { deleteAclObject, type Policy } from "../api/acl.ts";
import { readRole, writeRole, type Role } from "../api/roles.ts";
import { AclForm } from "../components/acl-form.tsx";
import { ActionsHeader, EditableRow, NameCell } from "../components/editable-row.tsx";
import { EmptyState } from "../components/empty-state.tsx";
import { FieldRow, TextField } from "../components/form-fields.tsx";
import { GrantFields } from "../components/grant-fields.tsx";
import { TokenCount, useTokenCounts } from "../components/token-count.tsx";
import { Unavailable } from "../components/unavailable.tsx";
import { useRoles } from "../state/access.ts";
import { formDraft } from "../state/form-drafts.ts";
import { deleteOwnPolicy, ownPolicyNote, useUnsharedPolicies } from "../state/own-policy.ts";
import { attention } from "../state/poll.ts";
import {
  changedGrants,
  describeGrants,
  displayName,
  grantListOf,
  grantsText,
  NEW_GRANT,
  type Grant,
} from "../text/grants.ts";
import { RoleDeletionEffects } from "./role-deletion.tsx";

interface RoleDraft {
  readonly isNew: boolean;
  /** The index of the role when the form was opened. */
  readonly cas: number;
  readonly name: string;
  readonly description: string;
  readonly grants: readonly Grant[];
}

const NEW_ROLE: RoleDraft = { isNew: true, cas: 0, name: "", description: "", grants: [NEW_GRANT] };

function draftOf(role: Role): RoleDraft {
  const { name, description, modify_index: cas } = role;
  return { isNew: false, cas, name, description, grants: grantListOf(role) };
}

export function Roles(): JSX.Element {
  const { data: roles, error } = useRoles();
  const tokenCountOf = useTokenCounts("role");
  const unshared = useUnsharedPolicies();
  const { draft, open } = formDraft<RoleDraft>("role");
  if (roles === undefined || unshared === undefined) return <Unavailable error={error} />;
  return (
    <section>
      <header>
        <h2>Roles</h2>
        <button type="button" class="text-button" hidden={draft?.isNew} onClick={() => open("new role", NEW_ROLE)}>
          New role…
        </button>
      </header>
      {draft !== undefined && (draft.isNew || !roles.some(({ name }) => name === draft.name)) && (
        <RoleForm draft={draft} />
      )}
      {roles.length === 0 ? (
        <EmptyState title="No roles yet">
          <p>A role is a named set of policies and identities, for tokens and binding rules to share.</p>
        </EmptyState>
      ) : (
        <table>
          <thead>
            <tr>
              <th class="w-18">Role</th>
              <th>Grants</th>
              <th class="w-5 right medium">Tokens</th>
              <ActionsHeader />
            </tr>
          </thead>
          <tbody>
            {roles.map((role) => (
              <RoleRow key={role.name} role={role} tokenCount={tokenCountOf(role.name)} unshared={unshared} />
            ))}
          </tbody>
        </table>
      )}
    </section>
  );
}

interface RoleRowOptions {
  readonly role: Role;
  readonly tokenCount: number | undefined;
  readonly unshared: readonly Policy[];
}

function RoleRow({ role, tokenCount, unshared }: RoleRowOptions): JSX.Element {
  const { name, description } = role;
  const { draft, open } = formDraft<RoleDraft>("role");
  const label = `role ${displayName(name)}`;
  // One of etcd's roles has a policy of the same name, and cannot be added again while that exists.
  const hasEtcdPolicy = etcdNameOf(name) !== undefined && role.policies.includes(name);
  const ownPolicy = hasEtcdPolicy ? unshared.find((policy) => policy.name === name) : undefined;
  return (
    <EditableRow
      columns={[3, 4]}
      label={label}
      form={draft?.isNew === false && draft.name === name && <RoleForm draft={draft} />}
      onEdit={() => open(label, draftOf(role))}
      warning={
        <>
          Delete role <b>{displayName(name)}</b>?{" "}
          {tokenCount === undefined ? "Its tokens" : plural(tokenCount, "token")} will lose its permissions.
          {ownPolicyNote(ownPolicy)}
          {hasEtcdPolicy &&
            ownPolicy === undefined &&
            " Its policy stays. Delete that before you add the role again with etcdctl."}
          <RoleDeletionEffects role={role} />
        </>
      }
      bindable={{ type: "role", name }}
      onDelete={async () => {
        await deleteAclObject("roles", name, role.modify_index);
        await deleteOwnPolicy("role", ownPolicy);
      }}
    >
      <NameCell name={name} />
      <td>
        {describeGrants(role)}
        <span class="block muted">{description}</span>
      </td>
      <td class="right medium">
        <TokenCount link="role" name={name} count={tokenCount} />
      </td>
    </EditableRow>
  );
}

function RoleForm({ draft }: { readonly draft: RoleDraft }): JSX.Element {
  const { isNew, description, grants } = draft;
  const name = draft.name.trim();
  const form = formDraft<RoleDraft>("role");
  const datacenter = attention.peek()?.cluster ?? "";
  const change = (fields: Partial<RoleDraft>): void => form.edit({ ...draft, ...fields });
  const fields = (
    <>
      <FieldRow>
        {isNew && <TextField label="Name" isRequired value={draft.name} onChange={(next) => change({ name: next })} />}
        <TextField label="Description" value={description} onChange={(next) => change({ description: next })} />
      </FieldRow>
      <GrantFields owner="role" grants={grants} onChange={(next) => change({ grants: next })} />
    </>
  );
  return (
    <AclForm
      kind="role"
      {...{ form, draft, isNew, fields }}
      write={async ({ cas }) => writeRole(name, { description, ...changedGrants([], grants, datacenter) }, cas)}
      read={async () => readRole(name).then((stored) => stored && draftOf(stored))}
      textOf={(one) => `Name: ${one.name.trim()}\n${grantsText(one.description, one.grants, datacenter)}`}
      asNew={{ ...draft, isNew: true, cas: 0 }}
      onSaved={() => `Saved role ${displayName(name)}`}
    >
      Changes apply to the role's tokens immediately.
    </AclForm>
  );
}
