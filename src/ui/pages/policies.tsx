import { Fragment, type JSX } from "preact";
import { useState } from "preact/hooks";
import { writePolicy, type Policy, type Rule, type Token } from "../api/acl.ts";
import { ConfirmDialog } from "../components/confirm-dialog.tsx";
import { width } from "../components/virtual-list.ts";
import { isScoped } from "../text/rules.ts";

export interface PoliciesOptions {
  readonly policies: readonly Policy[];
  readonly tokens: readonly Token[];
  readonly reload: () => void;
}

export function Policies({ policies, tokens, reload }: PoliciesOptions): JSX.Element {
  /** The name of the policy in the form; empty: a new one. */
  const [edited, setEdited] = useState<string | undefined>(undefined);
  const close = (): void => setEdited(undefined);
  return (
    <section>
      <header>
        <h2>Policies</h2>
        <button type="button" class="text-button" hidden={edited !== undefined} onClick={() => setEdited("")}>
          New policy…
        </button>
      </header>
      {edited === "" && <PolicyForm taken={policies.map(({ name }) => name)} reload={reload} onClose={close} />}
      <table>
        <thead>
          <tr>
            <th class="w-18">Policy</th>
            <th>Rules</th>
            <th class="w-5 right medium">Tokens</th>
            <th class="w-5">
              <span class="sr-only">Actions</span>
            </th>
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
                <td class="right medium">{tokens.filter((one) => one.policies.includes(policy.name)).length}</td>
                <td class="right">
                  <button
                    type="button"
                    class="text-button"
                    hidden={edited !== undefined}
                    aria-label={`Edit policy ${policy.name}`}
                    onClick={() => setEdited(policy.name)}
                  >
                    Edit…
                  </button>
                </td>
              </tr>
              {edited === policy.name && (
                <tr class="attached">
                  <td colSpan={width.value === "narrow" ? 3 : 4}>
                    <PolicyForm policy={policy} taken={[]} reload={reload} onClose={close} />
                  </td>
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

const EXAMPLE = [{ resource: "kv", prefix: "config/", capabilities: ["read", "list"] }];

interface PolicyFormOptions {
  /** Missing: a new policy. */
  readonly policy?: Policy;
  /** Existing names, which a new policy must not overwrite. */
  readonly taken: readonly string[];
  readonly reload: () => void;
  readonly onClose: () => void;
}

/** Edits the rules in the API's JSON format, one per line. */
function PolicyForm({ policy, taken, reload, onClose }: PolicyFormOptions): JSX.Element {
  const [name, setName] = useState(policy?.name ?? "");
  const [rules, setRules] = useState(() => linesOf(policy?.rules ?? EXAMPLE));
  const write = async (): Promise<void> => {
    if (taken.includes(name)) throw new Error(`The policy ${name} already exists`);
    await writePolicy({ name, description: policy?.description ?? "", rules: rulesIn(rules) });
    reload();
  };
  const fields = (
    <>
      {policy === undefined && (
        <span class="field">
          <label for="policy-name">Name</label>
          <input id="policy-name" required value={name} onInput={(event) => setName(event.currentTarget.value)} />
        </span>
      )}
      <textarea
        class="code"
        aria-label="Rules"
        spellcheck={false}
        rows={Math.max(3, rules.split("\n").length + 1)}
        value={rules}
        onInput={(event) => setRules(event.currentTarget.value)}
      />
    </>
  );
  return (
    <ConfirmDialog confirmLabel="Save policy" fields={fields} onConfirm={write} onClose={onClose}>
      One JSON rule per line. Changes apply to the policy's tokens immediately.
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
