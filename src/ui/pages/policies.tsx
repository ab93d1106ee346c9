import type { JSX } from "preact";
import { isObject } from "../../base/is-object.ts";
import { parseRuleText } from "../../base/rule-text.ts";
import { deleteAclObject, readAclObject, writePolicy, type Policy, type Rule } from "../api/acl.ts";
import { AclForm } from "../components/acl-form.tsx";
import { ActionsHeader, EditableRow, NameCell } from "../components/editable-row.tsx";
import { ChoiceField, CodeField, FieldRow, TextField } from "../components/form-fields.tsx";
import { TokenCount, useTokenCounts } from "../components/token-count.tsx";
import { usePolicies } from "../state/access.ts";
import { formDraft } from "../state/form-drafts.ts";
import { displayName } from "../text/grants.ts";
import { isScoped } from "../text/rules.ts";

interface PolicyDraft {
  readonly isNew: boolean;
  /** The index of the policy when the form was opened. */
  readonly cas: number;
  readonly name: string;
  readonly description: string;
  readonly isConsul: boolean;
  /** The rules in Consul's format, or else native ones, one per line. */
  readonly rules: string;
  /** Where a policy in Consul's format applies. Empty: everywhere. */
  readonly datacenters: readonly string[];
}

const SHORT_EXAMPLE = "kv:prefix:web/:read,list";
const EXAMPLE = [{ resource: "kv", prefix: "config/", capabilities: ["read", "list"] }];
const NEW_POLICY: PolicyDraft = {
  isNew: true,
  cas: 0,
  isConsul: false,
  name: "",
  description: "",
  rules: linesOf(EXAMPLE),
  datacenters: [],
};

function draftOf(policy: Policy): PolicyDraft {
  const { name, description, rules, consul_rules: text, datacenters = [], modify_index: cas } = policy;
  return {
    isNew: false,
    cas,
    isConsul: text !== undefined,
    name,
    description,
    rules: text ?? linesOf(rules),
    datacenters,
  };
}

export function Policies(): JSX.Element {
  const { data: policies = [] } = usePolicies();
  const tokenCountOf = useTokenCounts("policy");
  const { draft, open } = formDraft<PolicyDraft>("policy");
  const edited = draft?.isNew === false ? draft.name : undefined;
  const form = draft !== undefined && <PolicyForm draft={draft} />;
  return (
    <section>
      <header>
        <h2>Policies</h2>
        <button type="button" class="text-button" hidden={draft?.isNew} onClick={() => open("new policy", NEW_POLICY)}>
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
              label={`policy ${displayName(policy.name)}`}
              form={edited === policy.name && form}
              onEdit={() => open(`policy ${displayName(policy.name)}`, draftOf(policy))}
              warning={
                <>
                  Delete policy <b>{displayName(policy.name)}</b>?
                </>
              }
              bindable={{ type: "policy", name: policy.name }}
              onDelete={async () => deleteAclObject("policies", policy.name, policy.modify_index)}
            >
              <NameCell name={policy.name} />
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

function PolicyForm({ draft }: { readonly draft: PolicyDraft }): JSX.Element {
  const { isNew, isConsul, name, description, rules, datacenters } = draft;
  const form = formDraft<PolicyDraft>("policy");
  const change = (fields: Partial<PolicyDraft>): void => form.edit({ ...draft, ...fields });
  const write = async ({ cas }: PolicyDraft): Promise<void> => {
    const content = isConsul ? { consul_rules: rules, datacenters } : { rules: rulesIn(rules) };
    await writePolicy({ name, description, ...content }, cas);
  };
  const fields = (
    <>
      <FieldRow>
        {isNew && <TextField label="Name" isRequired value={name} onChange={(next) => change({ name: next })} />}
        <TextField label="Description" value={description} onChange={(next) => change({ description: next })} />
        {isNew && (
          <ChoiceField
            label="Format"
            value={isConsul ? "Consul" : "native"}
            of={["native", "Consul"]}
            onChange={(format) =>
              change({ isConsul: format === "Consul", rules: rules === NEW_POLICY.rules ? "" : rules })
            }
          />
        )}
      </FieldRow>
      <CodeField label="Rules" value={rules} onChange={(next) => change({ rules: next })} />
    </>
  );
  return (
    <AclForm
      kind="policy"
      {...{ form, draft, isNew, fields, write, textOf }}
      read={async () => readAclObject<Policy>("policies", name).then((stored) => stored && draftOf(stored))}
      asNew={{ ...draft, isNew: true, cas: 0 }}
      onSaved={() => `Saved policy ${displayName(name)}`}
    >
      {isConsul ? "Rules in Consul's format" : `One rule per line, in JSON or as ${SHORT_EXAMPLE}`}. Changes apply to
      the policy's tokens immediately.
    </AclForm>
  );
}

function textOf({ isConsul, description, rules, datacenters }: PolicyDraft): string {
  const scope = datacenters.length === 0 ? [] : [`Only in ${datacenters.join(", ")}`];
  const lines = isConsul ? [...scope, rules] : rules.split("\n").flatMap(comparableLines);
  return [`Description: ${description}`, ...lines].join("\n");
}

/** A rule in the short form, with its capabilities sorted: the server stores them in its own order. */
function comparableLines(line: string): readonly string[] {
  if (line.trim() === "") return [];
  const rule = ruleIn(line);
  if (!isObject(rule) || !Array.isArray(rule["capabilities"])) return [line];
  const { resource, capabilities, ...match } = rule;
  // A rule without a pattern is stored with the empty prefix.
  const pattern = Object.keys(match).length === 0 ? ["prefix", ""] : Object.entries(match).flat();
  return [[resource, ...pattern, capabilities.map(String).toSorted().join(",")].map(String).join(":")];
}

function linesOf(rules: readonly Partial<Rule>[]): string {
  return rules
    .map((rule) => JSON.stringify(Object.fromEntries(Object.entries(rule).filter(([, value]) => value !== null))))
    .join("\n");
}

function rulesIn(text: string): readonly unknown[] {
  return text.split("\n").flatMap((line, at) => {
    if (line.trim() === "") return [];
    const rule = ruleIn(line);
    if (rule === undefined) throw new Error(`Line ${at + 1} is not valid JSON, nor a rule such as ${SHORT_EXAMPLE}`);
    return [rule];
  });
}

/** The short form is that of the CLI, and of the remedies of "Check permissions". Undefined: the line is no rule. */
function ruleIn(line: string): unknown {
  if (/^\s*\w+:/.test(line)) return parseRuleText(line);
  try {
    return JSON.parse(line);
  } catch {
    return undefined;
  }
}
