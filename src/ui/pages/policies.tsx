import { Fragment, type JSX } from "preact";
import { writePolicy, type Policy, type Rule } from "../api/acl.ts";
import { ConfirmDialog } from "../components/confirm-dialog.tsx";
import { ActionsHeader } from "../components/editable-row.tsx";
import { CodeField, FieldRow, TextField } from "../components/form-fields.tsx";
import { TokenCount, useTokenCounts } from "../components/token-count.tsx";
import { width } from "../components/virtual-list.ts";
import { usePolicies } from "../state/access.ts";
import { formDraft } from "../state/form-drafts.ts";
import { isScoped } from "../text/rules.ts";

interface PolicyDraft {
  readonly isNew: boolean;
  readonly name: string;
  readonly description: string;
  readonly isConsul: boolean;
  /** The rules in Consul's format, or else in the API's JSON format, one per line. */
  readonly rules: string;
}

const EXAMPLE = [{ resource: "kv", prefix: "config/", capabilities: ["read", "list"] }];
const NEW_POLICY: PolicyDraft = { isNew: true, isConsul: false, name: "", description: "", rules: linesOf(EXAMPLE) };

function draftOf({ name, description, rules, consul_rules: text }: Policy): PolicyDraft {
  return { isNew: false, isConsul: text !== undefined, name, description, rules: text ?? linesOf(rules) };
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
      {draft?.isNew === true && form}
      <table>
        <thead>
          <tr>
            <th class="w-18">Policy</th>
            <th>Rules</th>
            <th class="w-5 right medium">Tokens</th>
            <ActionsHeader size="w-5" />
          </tr>
        </thead>
        <tbody>
          {policies.map((policy) => (
            <Fragment key={policy.name}>
              <tr>
                <th>{policy.name}</th>
                <td>
                  <div class="rules">
                    {policy.rules.map((rule, position) => (
                      <RuleView key={position} rule={rule} />
                    ))}
                    {policy.rules.length === 0 && <span class="muted">none</span>}
                  </div>
                </td>
                <td class="right medium">
                  <TokenCount link="policy" name={policy.name} count={tokenCountOf(policy.name)} />
                </td>
                <td class="right">
                  <button
                    type="button"
                    class="text-button"
                    hidden={edited === policy.name}
                    aria-label={`Edit policy ${policy.name}`}
                    onClick={() => setDraft(draftOf(policy))}
                  >
                    Edit…
                  </button>
                </td>
              </tr>
              {edited === policy.name && (
                <tr class="attached">
                  <td colSpan={width.value === "narrow" ? 3 : 4}>{form}</td>
                </tr>
              )}
            </Fragment>
          ))}
        </tbody>
      </table>
    </section>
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
  const write = async (): Promise<void> => {
    if (isNew && policies.some((policy) => policy.name === name)) throw new Error(`The policy ${name} already exists`);
    await writePolicy({ name, description, ...(isConsul ? { consul_rules: rules } : { rules: rulesIn(rules) }) });
  };
  const fields = (
    <>
      {isNew && (
        <FieldRow>
          <TextField label="Name" isRequired value={name} onChange={(next) => setDraft({ ...draft, name: next })} />
        </FieldRow>
      )}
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
