import type { JSX } from "preact";
import { usePolicies, useRoles, useTemplates } from "../state/access.ts";
import { displayName, GRANT_KINDS, NEW_GRANT, type Grant } from "../text/grants.ts";
import { ChoiceField, FieldRow, TextField } from "./form-fields.tsx";

/** Built in, so the list of policies omits it. */
const MANAGEMENT_POLICY = "global-management";

export interface GrantFieldsOptions {
  readonly grants: readonly Grant[];
  /** A role cannot have roles. */
  readonly owner: "token" | "role";
  readonly onChange: (grants: readonly Grant[]) => void;
}

/** Edits the policies, roles, identities and templated policies of a token or role, one a row. */
export function GrantFields({ grants, owner, onChange }: GrantFieldsOptions): JSX.Element {
  const kinds = GRANT_KINDS.filter((kind) => kind !== "role" || owner === "token");
  return (
    <>
      {grants.map((grant, position) => (
        <div class="field-row" role="group" aria-label={`Grant ${position + 1}`} key={position}>
          <ChoiceField
            label="Grant"
            value={grant.kind}
            of={kinds}
            onChange={(kind) => onChange(grants.with(position, { ...NEW_GRANT, kind }))}
          />
          <Target grant={grant} onChange={(change) => onChange(grants.with(position, { ...grant, ...change }))} />
          <button type="button" class="text-button" onClick={() => onChange(grants.toSpliced(position, 1))}>
            Remove
          </button>
        </div>
      ))}
      <FieldRow>
        <button type="button" class="text-button" onClick={() => onChange([...grants, NEW_GRANT])}>
          Add grant
        </button>
      </FieldRow>
    </>
  );
}

interface TargetOptions {
  readonly grant: Grant;
  readonly onChange: (change: Partial<Grant>) => void;
}

function Target({ grant, onChange }: TargetOptions): JSX.Element {
  const { data: policies = [] } = usePolicies();
  const { data: roles = [] } = useRoles();
  const name = { value: grant.name, onChange: (next: string) => onChange({ name: next }) };
  if (grant.kind === "role")
    return <ChoiceField label="Role" of={roles.map((role) => role.name)} textOf={displayName} {...name} />;
  if (grant.kind === "policy") {
    const names = new Set([...policies.map((policy) => policy.name), MANAGEMENT_POLICY]);
    return <ChoiceField label="Policy" of={[...names]} textOf={displayName} {...name} />;
  }
  const isNode = grant.kind === "node identity";
  return (
    <>
      {grant.kind === "templated policy" ? (
        <TemplateFields grant={grant} onChange={onChange} />
      ) : (
        <TextField label={isNode ? "Node" : "Service"} isRequired {...name} />
      )}
      <TextField
        label={isNode ? "Datacenter" : "Datacenters"}
        placeholder={isNode ? "this one" : "all"}
        value={grant.datacenters}
        onChange={(datacenters) => onChange({ datacenters })}
      />
    </>
  );
}

function TemplateFields({ grant, onChange }: TargetOptions): JSX.Element {
  const { data: templates = [] } = useTemplates();
  const takesName = (wanted: string): boolean => templates.some((one) => one.template === wanted && one.takes_name);
  return (
    <>
      <ChoiceField
        label="Template"
        value={grant.template}
        of={templates.map(({ template }) => template)}
        onChange={(template) => onChange({ template, name: takesName(template) ? grant.name : "" })}
      />
      {takesName(grant.template) && (
        <TextField
          label={grant.template.startsWith("konsul/key-prefix") ? "Key prefix" : "For the name"}
          isRequired
          value={grant.name}
          onChange={(name) => onChange({ name })}
        />
      )}
    </>
  );
}
