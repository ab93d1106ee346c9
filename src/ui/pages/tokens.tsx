import type { JSX } from "preact";
import { useMemo, useState } from "preact/hooks";
import { plural } from "../../base/quantity-text.ts";
import { ANONYMOUS, deleteAclObject, nameOf, type Policy, type Token } from "../api/acl.ts";
import { ActionsHeader, EditableRow } from "../components/editable-row.tsx";
import { EmptyState, Placeholder } from "../components/empty-state.tsx";
import { FilterBar } from "../components/filter-bar.tsx";
import { width } from "../components/virtual-list.ts";
import { filterText, go, query, to } from "../router.ts";
import { LIVE_TOKENS_MAX, usePolicies, useRoles, useTokens } from "../state/access.ts";
import { formDraft } from "../state/form-drafts.ts";
import { deleteOwnPolicy, ownPolicyNote, useUnsharedPolicies } from "../state/own-policy.ts";
import { lastResponseAt } from "../state/poll.ts";
import { impersonation } from "../state/token.ts";
import { describeGrant, grantListOf } from "../text/grants.ts";
import { describeRules } from "../text/rules.ts";
import { duration, Time } from "../text/times.tsx";
import { CreateToken, ownPolicyOf } from "./create-token.tsx";
import { filterTokens } from "./token-filter.ts";
import { draftOf, NEW_TOKEN, SecretNotice, TokenForm, type TokenDraft } from "./token-form.tsx";

/** Rows wrap and open dialogs, so their heights differ: the list has pages instead of virtual rows. */
const PAGE_ROWS = 50;
const DESCRIBED_RULES_MAX = 2;

export function Tokens({ own }: { readonly own: Token }): JSX.Element {
  const { data: tokens, error } = useTokens();
  const unshared = useUnsharedPolicies();
  const { draft, open } = formDraft<TokenDraft>("token");
  const [created, setCreated] = useState<{ readonly name: string; readonly secret: string } | undefined>(undefined);
  if (tokens === undefined || unshared === undefined) return <Placeholder error={error} />;
  const isCreating = draft?.accessor === "";
  return (
    <>
      <section>
        <header>
          <h2>New token</h2>
          <button type="button" class="text-button" hidden={isCreating} onClick={() => open("new token", NEW_TOKEN)}>
            Token from roles or policies…
          </button>
        </header>
        {draft !== undefined && !tokens.some(({ accessor_id: id }) => id === draft.accessor) && (
          <TokenForm draft={draft} onCreated={(secret) => setCreated({ name: draft.description, secret })} />
        )}
        {created !== undefined && <SecretNotice {...created} onClose={() => setCreated(undefined)} />}
        <div hidden={isCreating}>
          <CreateToken />
        </div>
      </section>
      <TokenList tokens={tokens} own={own} unshared={unshared} />
    </>
  );
}

interface TokenListOptions {
  readonly tokens: readonly Token[];
  readonly own: Token;
  readonly unshared: readonly Policy[];
}

function TokenList({ tokens, own, unshared }: TokenListOptions): JSX.Element {
  const words = filterText.value;
  const origin = query.value.get("status") ?? "";
  const { data: roles } = useRoles();
  const found = useMemo(
    () => filterTokens(tokens, { words, origin, roles: roles ?? [] }),
    [tokens, words, origin, roles],
  );
  const logins = useMemo(() => tokens.filter(({ auth_method: method }) => method !== null).length, [tokens]);
  const options = [
    { value: "", label: `All ${tokens.length}` },
    { value: "manual", label: `Created manually ${tokens.length - logins}` },
    { value: "login", label: `From logins ${logins}` },
  ];
  return (
    <section>
      <header>
        <h2>Tokens</h2>
        {tokens.length > LIVE_TOKENS_MAX && <span class="muted">Updated once a minute</span>}
      </header>
      <FilterBar
        label="Filter the list"
        placeholder="Name, accessor, method or role"
        options={logins === 0 && origin === "" ? [] : options}
        summary={plural(found.length, "token")}
      />
      {found.length === 0 ? (
        <EmptyState title="No token matches" />
      ) : (
        <TokenTable key={`${origin} ${words}`} tokens={found} own={own} unshared={unshared} />
      )}
    </section>
  );
}

function TokenTable({ tokens, own, unshared }: TokenListOptions): JSX.Element {
  const { data: policies = [] } = usePolicies();
  const [wanted, setPage] = useState(0);
  const pageCount = Math.ceil(tokens.length / PAGE_ROWS);
  const page = Math.min(wanted, pageCount - 1);
  const shown = tokens.slice(page * PAGE_ROWS, (page + 1) * PAGE_ROWS);
  return (
    <>
      {pageCount > 1 && (
        <div class="bar">
          <button type="button" disabled={page === 0} onClick={() => setPage(page - 1)}>
            Previous
          </button>
          <span class="tabular" role="status">
            {page * PAGE_ROWS + 1}–{page * PAGE_ROWS + shown.length} of {tokens.length}
          </span>
          <button type="button" disabled={page === pageCount - 1} onClick={() => setPage(page + 1)}>
            Next
          </button>
        </div>
      )}
      <table>
        <thead>
          <tr>
            <th class="w-10">Token</th>
            <th class="w-6 wide">Accessor</th>
            <th class="w-8 medium">Auth method</th>
            <th>Permissions</th>
            <th class="w-4 right medium">Age</th>
            <th class="w-6 right medium">Expires</th>
            <ActionsHeader size="w-15" />
          </tr>
        </thead>
        <tbody>
          {shown.map((row) => (
            <TokenRow
              key={row.accessor_id}
              row={row}
              policies={policies}
              own={own}
              ownPolicy={ownPolicyOf(row, unshared)}
            />
          ))}
        </tbody>
      </table>
    </>
  );
}

interface TokenRowOptions {
  readonly row: Token;
  readonly policies: readonly Policy[];
  /** The user's own token. */
  readonly own: Token;
  /** The policy that was created for this token, if nothing else uses it. */
  readonly ownPolicy: Policy | undefined;
}

function TokenRow({ row, policies, own, ownPolicy }: TokenRowOptions): JSX.Element {
  const id = row.accessor_id;
  const { draft, open } = formDraft<TokenDraft>("token");
  const cells = <TokenCells row={row} policies={policies} />;
  // Changing it could lock the user out.
  if (id === own.accessor_id) {
    return (
      <tr>
        {cells}
        <td class="right muted">your token</td>
      </tr>
    );
  }
  const impersonate = (): void => {
    impersonation.value = { accessor: id, name: nameOf(row), own: nameOf(own) };
    go(to("kv"));
  };
  const remove = async (): Promise<void> => {
    await deleteAclObject("tokens", id, row.modify_index);
    await deleteOwnPolicy("token", ownPolicy);
  };
  const moreActions = (
    <>
      <button type="button" class="text-button" aria-label={`View as ${nameOf(row)}`} onClick={impersonate}>
        View as
      </button>
      <button
        type="button"
        class="text-button"
        aria-label={`Check ${nameOf(row)}`}
        onClick={() => go(to("access", { view: "check", token: id }))}
      >
        Check
      </button>
    </>
  );
  return (
    <EditableRow
      columns={[3, width.value === "wide" ? 7 : 6]}
      label={`token ${nameOf(row)}`}
      moreActions={moreActions}
      form={draft?.accessor === id && <TokenForm draft={draft} />}
      onEdit={() => open(`token ${nameOf(row)}`, draftOf(row))}
      warning={
        <>
          Delete token <b>{nameOf(row)}</b>? Requests with this token will be denied.
          {ownPolicyNote(ownPolicy)}
        </>
      }
      onDelete={id === ANONYMOUS ? undefined : remove}
    >
      {cells}
    </EditableRow>
  );
}

function TokenCells({ row, policies }: Pick<TokenRowOptions, "row" | "policies">): JSX.Element {
  const { accessor_id: id, auth_method: method, created_at: created, expires_at: expires } = row;
  const now = lastResponseAt.value;
  const age = created === null ? "" : duration(now - Date.parse(created));
  const isExpired = expires !== null && Date.parse(expires) <= now;
  return (
    <>
      <th class={nameOf(row) === ANONYMOUS ? "nowrap" : ""} title={row.description}>
        {nameOf(row)}
        {method !== null && <span class="narrow-detail">{age === "" ? method : `${method}, ${age} old`}</span>}
        {expires !== null && (
          <span class="narrow-detail">
            <Time of={Date.parse(expires)} before={isExpired ? "expired " : "expires "} />
          </span>
        )}
      </th>
      <td class="code wide" title={id}>
        {id === ANONYMOUS ? "built in" : id.slice(0, 8)}
      </td>
      <td class="medium">
        {method !== null && (
          <a class="link" href={to("access", { view: "methods", method })}>
            {method}
          </a>
        )}
      </td>
      <td title={row.policies.join(", ")}>{permissionsText(row, policies)}</td>
      <td class="right medium">{age}</td>
      <td class="right medium">
        {expires === null ? "never" : isExpired ? "expired" : <Time of={Date.parse(expires)} />}
      </td>
    </>
  );
}

/** A token's permissions: the rules of its short policies in words, and everything else by name. */
function permissionsText(row: Token, policies: readonly Policy[]): string {
  const texts = grantListOf(row).map((grant) => {
    if (grant.kind !== "policy") return describeGrant(grant);
    if (grant.name === "global-management") return "everything";
    const { rules = [], consul_rules: text } = policies.find(({ name }) => name === grant.name) ?? {};
    // `rules` only approximates a policy in Consul's format.
    const isNamed = text !== undefined || rules.length === 0 || rules.length > DESCRIBED_RULES_MAX;
    return isNamed ? describeGrant(grant) : describeRules(rules);
  });
  return texts.length === 0 ? "nothing" : texts.join("; ");
}
