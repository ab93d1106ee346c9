import type { JSX } from "preact";
import { plural } from "../../base/quantity-text.ts";
import { deleteAclObject, nameOf, writePolicy, type Policy, type Rule } from "../api/acl.ts";
import { ConfirmDialog } from "../components/confirm-dialog.tsx";
import { ActionsHeader, EditableRow } from "../components/editable-row.tsx";
import { CodeField, FieldRow, TextField } from "../components/form-fields.tsx";
import { TokenCount, useTokenCounts } from "../components/token-count.tsx";
import { usePolicies, useRoles, useTokens } from "../state/access.ts";
import { formDraft } from "../state/form-drafts.ts";
import { policiesOf } from "../text/grants.ts";
import { isScoped } from "../text/rules.ts";

interface PolicyDraft {
  readonly isNew: boolean;
  /** The index of the policy when the form was opened. */
  readonly cas: number;
  readonly name: string;
  readonly description: string;
  readonly isConsul: boolean;
  /** The rules in Consul's format, or else in the API's JSON format, one per line. */
  readonly rules: string;
}

const EXAMPLE = [{ resource: "kv", prefix: "config/", capabilities: ["read", "list"] }];
const NEW_POLICY: PolicyDraft = {
  isNew: true,
  cas: 0,
  isConsul: false,
  name: "",
  description: "",
  rules: linesOf(EXAMPLE),
};

function draftOf({ name, description, rules, consul_rules: text, modify_index: cas }: Policy): PolicyDraft {
  return { isNew: false, cas, isConsul: text !== undefined, name, description, rules: text ?? linesOf(rules) };
}

export function Policies(): JSX.Element {
  const { data: policies = [] } = usePolicies();
  const tokenCountOf = useTokenCounts("policy");
  const [draft, setDraft] = formDraft<PolicyDraft>("policy");
  const edited = draft?.isNew === false ? draft.name : undefined;
  const form = draft !== undefined && <PolicyForm draft={draft} setDraft={setDraft} />;
  return (
    <section>
      <header>
        <h2>Policies</h2>
        <button type="button" class="text-button" hidden={draft?.isNew} onClick={() => setDraft(NEW_POLICY)}>
          New policy…
        </button>
      </header>
      {!policies.some(({ name }) => name === edited) && form}
      <table>
        <thead>
          <tr>
            <th class="w-18">Policy</th>
            <th>Rules</th>
            <th class="w-5 right medium">Tokens</th>
            <ActionsHeader />
          </tr>
        </thead>
        <tbody>
          {policies.map((policy) => (
            <EditableRow
              key={policy.name}
              columns={[3, 4]}
              label={`policy ${policy.name}`}
              form={edited === policy.name && form}
              onEdit={() => setDraft(draftOf(policy))}
              warning={<DeletionWarning name={policy.name} />}
              onDelete={async () => deleteAclObject("policies", policy.name, policy.modify_index)}
            >
              <th>{policy.name}</th>
              <td>
                <Rules of={policy} />
                <span class="block muted">{policy.description}</span>
              </td>
              <td class="right medium">
                <TokenCount link="policy" name={policy.name} count={tokenCountOf(policy.name)} />
              </td>
            </EditableRow>
          ))}
        </tbody>
      </table>
    </section>
  );
}

const NAMES_SHOWN = 10;

function DeletionWarning({ name }: { readonly name: string }): JSX.Element {
  const { data: tokens } = useTokens();
  const { data: roles = [] } = useRoles();
  const users = [
    ["token", tokens?.filter((token) => policiesOf(token, roles).includes(name)).map(nameOf) ?? []],
    ["role", roles.filter(({ policies }) => policies.includes(name)).map((role) => role.name)],
  ] as const;
  const texts = users
    .filter(([, names]) => names.length > 0)
    .map(([kind, names]) => {
      const shown = [...names.slice(0, NAMES_SHOWN), ...(names.length > NAMES_SHOWN ? ["…"] : [])];
      return `${plural(names.length, kind)} (${shown.join(", ")})`;
    });
  return (
    <>
      Delete policy <b>{name}</b>?{" "}
      {texts.length > 0
        ? `${texts.join(" and ")} will lose its rules.`
        : tokens !== undefined && "No token or role has it."}
    </>
  );
}

/** A policy in Consul's format is shown as its text, which its `rules` only approximate. */
function Rules({ of: { rules, consul_rules: text, datacenters = [] } }: { readonly of: Policy }): JSX.Element {
  return (
    <div class="rules">
      {text === undefined ? (
        rules.map((rule, position) => <RuleView key={position} rule={rule} />)
      ) : (
        <code>{text}</code>
      )}
      {(text ?? rules).length === 0 && <span class="muted">none</span>}
      {datacenters.length > 0 && <span>Only in {datacenters.join(", ")}</span>}
    </div>
  );
}

function RuleView({ rule: { resource, exact, prefix, glob, capabilities } }: { readonly rule: Rule }): JSX.Element {
  const scope = exact === "" ? '""' : (exact ?? glob ?? `${prefix ?? ""}*`);
  return (
    <span>
      <span class="code">
        {resource} {isScoped(resource) && scope}
      </span>{" "}
      {isScoped(resource) && scope === "*" && `(all ${resource === "kv" ? "keys" : "services"}) `}
      {capabilities.includes("deny") ? <b>denied</b> : <span class="muted">{capabilities.join(", ")}</span>}
    </span>
  );
}

interface PolicyFormOptions {
  readonly draft: PolicyDraft;
  readonly setDraft: (draft: PolicyDraft | undefined) => void;
}

function PolicyForm({ draft, setDraft }: PolicyFormOptions): JSX.Element {
  const { isNew, isConsul, name, description, rules } = draft;
  const { data: policies = [] } = usePolicies();
  const write = async (): Promise<string> => {
    if (isNew && policies.some((policy) => policy.name === name)) throw new Error(`The policy ${name} already exists`);
    await writePolicy(
      { name, description, ...(isConsul ? { consul_rules: rules } : { rules: rulesIn(rules) }) },
      draft.cas,
    );
    return `Saved policy ${name}`;
  };
  const fields = (
    <>
      <FieldRow>
        {isNew && (
          <TextField label="Name" isRequired value={name} onChange={(next) => setDraft({ ...draft, name: next })} />
        )}
        <TextField
          label="Description"
          value={description}
          onChange={(next) => setDraft({ ...draft, description: next })}
        />
      </FieldRow>
      <CodeField label="Rules" value={rules} onChange={(next) => setDraft({ ...draft, rules: next })} />
    </>
  );
  return (
    <ConfirmDialog confirmLabel="Save policy" fields={fields} onConfirm={write} onClose={() => setDraft(undefined)}>
      {isConsul ? "Rules in Consul's format" : "One JSON rule per line"}. Changes apply to the policy's tokens
      immediately.
    </ConfirmDialog>
  );
}

function linesOf(rules: readonly Partial<Rule>[]): string {
  return rules
    .map((rule) => JSON.stringify(Object.fromEntries(Object.entries(rule).filter(([, value]) => value !== null))))
    .join("\n");
}

function rulesIn(text: string): readonly unknown[] {
  return text
    .split("\n")
    .map((line, at) => ({ line: line.trim(), at }))
    .filter(({ line }) => line !== "")
    .map(({ line, at }): unknown => {
      try {
        return JSON.parse(line);
      } catch {
        throw new Error(`Line ${at + 1} is not valid JSON`);
      }
    });
}
