import type { JSX } from "preact";
import { plural } from "../../base/quantity-text.ts";
import { deleteAclObject } from "../api/acl.ts";
import type { AuthMethod } from "../api/auth-methods.ts";
import { ActionsHeader, EditableRow } from "../components/editable-row.tsx";
import { EmptyState } from "../components/empty-state.tsx";
import { TokenCount, useTokenCounts } from "../components/token-count.tsx";
import { Unavailable } from "../components/unavailable.tsx";
import { query, to } from "../router.ts";
import { useAuthMethods, useBindingRules } from "../state/access.ts";
import { formDraft } from "../state/form-drafts.ts";
import { AuthMethodForm, draftOf, newMethod, type MethodDraft } from "./auth-method-form.tsx";
import { BindingRules } from "./binding-rules.tsx";
import { DryRun } from "./dry-run.tsx";

/** The list of auth methods, or the one that the query parameter `method` names. */
export function AuthMethods(): JSX.Element {
  const { data: methods, error } = useAuthMethods();
  const name = query.value.get("method");
  if (methods === undefined) return <Unavailable error={error} />;
  if (name === null) return <MethodList methods={methods} />;
  const method = methods.find((one) => one.name === name);
  if (method === undefined) {
    const { draft } = formDraft<MethodDraft>("auth method");
    return draft?.name === name ? (
      <MethodList methods={methods} />
    ) : (
      <EmptyState title={`There is no auth method ${name}`} />
    );
  }
  return (
    <>
      <section>
        <header>
          <h2>Auth method {name}</h2>
        </header>
        <MethodTable methods={[method]} />
      </section>
      <BindingRules method={name} />
      <DryRun key={name} method={method} />
      <section>
        <header>
          <h2>Configuration</h2>
          <span class="muted">Secrets are hidden</span>
        </header>
        <pre class="output">{JSON.stringify(method.config, undefined, 2)}</pre>
      </section>
    </>
  );
}

function MethodList({ methods }: { readonly methods: readonly AuthMethod[] }): JSX.Element {
  const { draft, open } = formDraft<MethodDraft>("auth method");
  return (
    <section>
      <header>
        <h2>Auth methods</h2>
        <button
          type="button"
          class="text-button"
          hidden={draft?.isNew}
          onClick={() => open("new auth method", newMethod())}
        >
          New auth method…
        </button>
      </header>
      {draft !== undefined && (draft.isNew || !methods.some(({ name }) => name === draft.name)) && (
        <AuthMethodForm draft={draft} />
      )}
      {methods.length === 0 ? (
        <EmptyState title="No auth methods yet">
          <p>With an auth method, people log in by single sign-on, and workloads with a JWT that they already have.</p>
        </EmptyState>
      ) : (
        <MethodTable methods={methods} />
      )}
    </section>
  );
}

function MethodTable({ methods }: { readonly methods: readonly AuthMethod[] }): JSX.Element {
  const tokenCountOf = useTokenCounts("method");
  return (
    <table>
      <thead>
        <tr>
          <th>Auth method</th>
          <th class="w-8">Type</th>
          <th class="w-8 right medium">Token lifetime</th>
          <th class="w-8 right medium">Binding rules</th>
          <th class="w-5 right medium">Tokens</th>
          <ActionsHeader />
        </tr>
      </thead>
      <tbody>
        {methods.map((method) => (
          <MethodRow key={method.name} method={method} tokenCount={tokenCountOf(method.name)} />
        ))}
      </tbody>
    </table>
  );
}

interface MethodRowOptions {
  readonly method: AuthMethod;
  readonly tokenCount: number | undefined;
}

function MethodRow({ method, tokenCount }: MethodRowOptions): JSX.Element {
  const { name, type, display_name: label, description, max_token_ttl: ttl } = method;
  const ruleCount = useBindingRules().data?.filter((rule) => rule.auth_method === name).length;
  const { draft, open } = formDraft<MethodDraft>("auth method");
  return (
    <EditableRow
      columns={[3, 6]}
      label={`auth method ${name}`}
      form={draft?.isNew === false && draft.name === name && <AuthMethodForm draft={draft} />}
      onEdit={() => open(`auth method ${name}`, draftOf(method))}
      warning={
        <>
          Delete auth method <b>{name}</b>, with its binding rules and{" "}
          {tokenCount === undefined ? "tokens" : plural(tokenCount, "token")}? Everyone who logged in with it is logged
          out immediately.
        </>
      }
      onDelete={async () => deleteAclObject("auth-methods", name, method.modify_index)}
    >
      <td>
        <a class="link" href={to("access", { view: "methods", method: name })}>
          <b>{name}</b>
        </a>
        <span class="block muted">{[label, description].filter((text) => text !== "").join(": ")}</span>
      </td>
      <td>{type}</td>
      <td class="right medium">{ttl ?? "unlimited"}</td>
      <td class="right medium">{ruleCount}</td>
      <td class="right medium">
        <TokenCount link="method" name={name} count={tokenCount} />
      </td>
    </EditableRow>
  );
}
