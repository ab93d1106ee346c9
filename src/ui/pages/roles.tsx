import type { JSX } from "preact";
import { plural } from "../../base/quantity-text.ts";
import { deleteAclObject } from "../api/acl.ts";
import { writeRole, type Role } from "../api/roles.ts";
import { ConfirmDialog } from "../components/confirm-dialog.tsx";
import { ActionsHeader, EditableRow } from "../components/editable-row.tsx";
import { EmptyState } from "../components/empty-state.tsx";
import { FieldRow, TextField } from "../components/form-fields.tsx";
import { GrantFields } from "../components/grant-fields.tsx";
import { TokenCount, useTokenCounts } from "../components/token-count.tsx";
import { Unavailable } from "../components/unavailable.tsx";
import { useRoles } from "../state/access.ts";
import { formDraft } from "../state/form-drafts.ts";
import { attention } from "../state/poll.ts";
import { changedGrants, describeGrants, grantListOf, NEW_GRANT, type Grant } from "../text/grants.ts";

interface RoleDraft {
  readonly isNew: boolean;
  /** The index of the role when the form was opened. */
  readonly cas: number;
  readonly name: string;
  readonly description: string;
  readonly grants: readonly Grant[];
}

const NEW_ROLE: RoleDraft = { isNew: true, cas: 0, name: "", description: "", grants: [NEW_GRANT] };

export function Roles(): JSX.Element {
  const { data: roles, error } = useRoles();
  const tokenCountOf = useTokenCounts("role");
  const [draft, setDraft] = formDraft<RoleDraft>("role");
  if (roles === undefined) return <Unavailable error={error} />;
  return (
    <section>
      <header>
        <h2>Roles</h2>
        <button type="button" class="text-button" hidden={draft?.isNew} onClick={() => setDraft(NEW_ROLE)}>
          New role…
        </button>
      </header>
      {draft !== undefined && (draft.isNew || !roles.some(({ name }) => name === draft.name)) && (
        <RoleForm draft={draft} setDraft={setDraft} />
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
              <RoleRow key={role.name} role={role} tokenCount={tokenCountOf(role.name)} />
            ))}
          </tbody>
        </table>
      )}
    </section>
  );
}

function RoleRow({ role, tokenCount }: { readonly role: Role; readonly tokenCount: number | undefined }): JSX.Element {
  const { name, description } = role;
  const [draft, setDraft] = formDraft<RoleDraft>("role");
  return (
    <EditableRow
      columns={[3, 4]}
      label={`role ${name}`}
      form={draft?.isNew === false && draft.name === name && <RoleForm draft={draft} setDraft={setDraft} />}
      onEdit={() => setDraft({ isNew: false, cas: role.modify_index, name, description, grants: grantListOf(role) })}
      warning={
        <>
          Delete role <b>{name}</b>? {tokenCount === undefined ? "Its tokens" : plural(tokenCount, "token")} will lose
          its permissions.
        </>
      }
      onDelete={async () => deleteAclObject("roles", name, role.modify_index)}
    >
      <th>{name}</th>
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

interface RoleFormOptions {
  readonly draft: RoleDraft;
  readonly setDraft: (draft: RoleDraft | undefined) => void;
}

function RoleForm({ draft, setDraft }: RoleFormOptions): JSX.Element {
  const { isNew, description, grants } = draft;
  const { data: roles = [] } = useRoles();
  const change = (fields: Partial<RoleDraft>): void => setDraft({ ...draft, ...fields });
  const write = async (): Promise<string> => {
    const name = draft.name.trim();
    // The names of roles ignore case.
    const taken = roles.find((role) => role.name.toLowerCase() === name.toLowerCase());
    if (isNew && taken !== undefined) throw new Error(`The role ${taken.name} already exists`);
    await writeRole(name, { description, ...changedGrants([], grants, attention.peek()?.cluster ?? "") }, draft.cas);
    return `Saved role ${name}`;
  };
  const fields = (
    <>
      <FieldRow>
        {isNew && <TextField label="Name" isRequired value={draft.name} onChange={(name) => change({ name })} />}
        <TextField label="Description" value={description} onChange={(next) => change({ description: next })} />
      </FieldRow>
      <GrantFields owner="role" grants={grants} onChange={(next) => change({ grants: next })} />
    </>
  );
  return (
    <ConfirmDialog confirmLabel="Save role" fields={fields} onConfirm={write} onClose={() => setDraft(undefined)}>
      Changes apply to the role's tokens immediately.
    </ConfirmDialog>
  );
}
