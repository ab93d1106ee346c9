import type { JSX } from "preact";
import { deleteAclObject } from "../api/acl.ts";
import { readCurrentRules, writeBindingRule, type BindingRule } from "../api/auth-methods.ts";
import { AclForm } from "../components/acl-form.tsx";
import { ActionsHeader, EditableRow } from "../components/editable-row.tsx";
import { EmptyState, Placeholder } from "../components/empty-state.tsx";
import { ChoiceField, CodeField, FieldRow, TextField } from "../components/form-fields.tsx";
import { StatusIcon } from "../components/status-icon.tsx";
import { useBindingRules, useTemplates } from "../state/access.ts";
import { formDraft } from "../state/form-drafts.ts";

const BIND_TYPES = ["role", "policy", "service", "node", "templated-policy"];
const NEW_RULE = { id: "", description: "", selector: "", bind_type: "role", bind_name: "", bind_variable: "" };

export function BindingRules({ method }: { readonly method: string }): JSX.Element {
  const { data, error } = useBindingRules();
  const rules = data?.filter((rule) => rule.auth_method === method);
  const { draft, open } = formDraft<BindingRule>(`binding rule ${method}`);
  const form = draft !== undefined && <RuleForm draft={draft} />;
  const openNew = (): void =>
    open("new binding rule", { ...NEW_RULE, auth_method: method, warning: null, modify_index: 0 });
  return (
    <section>
      <header>
        <h2>Binding rules</h2>
        <button type="button" class="text-button" hidden={draft?.id === ""} onClick={openNew}>
          New binding rule…
        </button>
      </header>
      {rules?.some(({ id }) => id === draft?.id) === false && form}
      {rules === undefined ? (
        <Placeholder error={error} />
      ) : rules.length === 0 ? (
        <EmptyState title="No binding rules yet">
          <p>Every login is denied until a rule grants it something.</p>
        </EmptyState>
      ) : (
        <table>
          <thead>
            <tr>
              <th>Selector</th>
              <th>Grants</th>
              <ActionsHeader />
            </tr>
          </thead>
          <tbody>
            {rules.map((rule) => (
              <RuleRow
                key={rule.id}
                rule={rule}
                form={draft?.id === rule.id && form}
                onEdit={() => open(`binding rule for ${rule.bind_name}`, rule)}
              />
            ))}
          </tbody>
        </table>
      )}
    </section>
  );
}

export function Selector({ text }: { readonly text: string }): JSX.Element {
  return text === "" ? <>every login</> : <code>{text}</code>;
}

interface RuleRowOptions {
  readonly rule: BindingRule;
  readonly form: JSX.Element | false;
  readonly onEdit: () => void;
}

function RuleRow({ rule, form, onEdit }: RuleRowOptions): JSX.Element {
  const { id, description, selector, bind_type: type, bind_name: name, bind_variable: variable } = rule;
  return (
    <EditableRow
      columns={[3, 3]}
      label={`binding rule for ${type} ${name}`}
      form={form}
      onEdit={onEdit}
      warning="Delete this binding rule? Existing tokens keep what it granted them."
      onDelete={async () => deleteAclObject("binding-rules", id, rule.modify_index)}
    >
      <td>
        <Selector text={selector} />
        <span class="block muted">{description}</span>
        {rule.warning !== null && (
          <span class="block with-icon">
            <StatusIcon of="warning" />
            {rule.warning}
          </span>
        )}
      </td>
      <td>
        {type} <code>{name}</code>
        {variable !== "" && (
          <>
            {" "}
            for <code>{variable}</code>
          </>
        )}
      </td>
    </EditableRow>
  );
}

function textOf({
  selector,
  bind_type: type,
  bind_name: name,
  bind_variable: variable,
  description,
}: BindingRule): string {
  return [`Selector: ${selector}`, `Grant: ${type} ${name} ${variable}`, `Description: ${description}`].join("\n");
}

/** A new rule has no ID yet, so it is found by its content. */
async function readStored(draft: BindingRule): Promise<BindingRule | undefined> {
  const rules = await readCurrentRules(draft.auth_method);
  return rules.find((rule) => (draft.id === "" ? textOf(rule) === textOf(draft) : rule.id === draft.id));
}

function RuleForm({ draft }: { readonly draft: BindingRule }): JSX.Element {
  const { data: templates = [] } = useTemplates();
  const form = formDraft<BindingRule>(`binding rule ${draft.auth_method}`);
  const change = (fields: Partial<BindingRule>): void => form.edit({ ...draft, ...fields });
  const name = { value: draft.bind_name, onChange: (next: string) => change({ bind_name: next }) };
  const fields = (
    <>
      <CodeField
        label="Selector"
        placeholder='"platform" in list.groups'
        value={draft.selector}
        onChange={(selector) => change({ selector })}
      />
      <FieldRow>
        <ChoiceField
          label="Grant"
          value={draft.bind_type}
          of={BIND_TYPES}
          onChange={(type) => change({ bind_type: type, bind_name: "", bind_variable: "" })}
        />
        {draft.bind_type === "templated-policy" ? (
          <>
            <ChoiceField label="Template" of={templates.map(({ template }) => template)} {...name} />
            <TextField
              label="For the name or prefix"
              isCode
              value={draft.bind_variable}
              onChange={(next) => change({ bind_variable: next })}
            />
          </>
        ) : (
          <TextField label="Name" isRequired isCode {...name} />
        )}
        <TextField label="Description" value={draft.description} onChange={(description) => change({ description })} />
      </FieldRow>
    </>
  );
  return (
    <AclForm
      kind="binding rule"
      {...{ form, draft, fields, textOf }}
      isNew={draft.id === ""}
      write={async (base) => writeBindingRule({ ...draft, modify_index: base.modify_index })}
      read={async () => readStored(draft)}
      asNew={{ ...draft, id: "", modify_index: 0 }}
      onSaved={() => "Saved the binding rule"}
    >
      An empty selector matches every login. A name may contain a mapped claim, as <code>{"${value.NAME}"}</code>.
      Changes apply to new logins.
    </AclForm>
  );
}
