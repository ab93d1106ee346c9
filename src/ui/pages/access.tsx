import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { deleteToken, readOwnToken, readPolicies, readTokens, type Policy, type Token } from "../api/acl.ts";
import { isDenial, RequestError } from "../api/request.ts";
import { EmptyState, Placeholder } from "../components/empty-state.tsx";
import { ConfirmDialog } from "../components/confirm-dialog.tsx";
import { width } from "../components/virtual-list.ts";
import { go, query, to } from "../router.ts";
import { useLive } from "../state/live.ts";
import { impersonation, storeToken, token } from "../state/token.ts";
import { describeRules } from "../text/rules.ts";
import { Time } from "../text/times.tsx";
import { CreateToken } from "./create-token.tsx";
import { PermissionCheck } from "./permission-check.tsx";
import { PolicyTokenDialog } from "./policy-token-dialog.tsx";
import { Policies } from "./policies.tsx";

export function Access(): JSX.Element {
  const own = useLive({ name: "own token", kind: "acl", load: readOwnToken });
  const isOff = own.error instanceof RequestError && own.error.status === 409;
  return (
    <>
      <h1>Access</h1>
      {isOff ? (
        <EmptyState title="ACLs are disabled">
          <p>
            Every client has full access. To enable ACLs, set <code>acl.enabled</code> on all servers.
          </p>
        </EmptyState>
      ) : own.data === undefined ? (
        <Placeholder error={own.error} />
      ) : (
        <TokensAndPolicies own={own.data} />
      )}
    </>
  );
}

function nameOf({ accessor_id: id, description }: Token): string {
  return description === "" ? id.slice(0, 8) : description;
}

function TokensAndPolicies({ own }: { readonly own: Token }): JSX.Element {
  const tokens = useLive({ name: "tokens", kind: "acl", load: readTokens });
  const policies = useLive({ name: "policies", kind: "acl", load: readPolicies });
  const isDenied = isDenial(tokens.error);
  // A user who followed a "Why?" link sees the permission check first.
  const [isWhy] = useState(() => query.value.get("resource") !== null);
  const permissionCheck = (
    <section>
      <header>
        <h2>Check permissions</h2>
      </header>
      <PermissionCheck tokens={isDenied ? [] : (tokens.data ?? [])} />
    </section>
  );
  return (
    <>
      <p class="description">
        {token.value === "" ? (
          "You are using the anonymous token."
        ) : (
          <>
            Logged in with the token <b>{nameOf(own)}</b>.{" "}
            <button type="button" class="text-button" onClick={() => storeToken("")}>
              Log out
            </button>
          </>
        )}
      </p>
      {(isDenied || isWhy) && permissionCheck}
      {isDenied ? (
        <EmptyState title="Your token may not list tokens">
          <p>
            Listing tokens and policies requires the permission <code>acl admin</code>.
          </p>
        </EmptyState>
      ) : tokens.data === undefined || policies.data === undefined ? (
        <Placeholder error={tokens.error ?? policies.error} />
      ) : (
        <>
          <section>
            <header>
              <h2>New token</h2>
            </header>
            <CreateToken
              reload={() => {
                tokens.reload();
                policies.reload();
              }}
            />
          </section>
          <Tokens tokens={tokens.data} policies={policies.data} own={own} reload={tokens.reload} />
          <Policies policies={policies.data} tokens={tokens.data} reload={policies.reload} />
          {!isWhy && permissionCheck}
        </>
      )}
    </>
  );
}

interface TokensOptions {
  readonly tokens: readonly Token[];
  readonly policies: readonly Policy[];
  readonly own: Token;
  readonly reload: () => void;
}

function Tokens({ tokens, policies, own, reload }: TokensOptions): JSX.Element {
  const [isCreating, setCreating] = useState(false);
  // Built-in policies are known from their tokens alone.
  const names = [...new Set([...policies.map(({ name }) => name), ...tokens.flatMap((one) => one.policies)])];
  return (
    <section>
      <header>
        <h2>Tokens</h2>
        <button type="button" class="text-button" hidden={isCreating} onClick={() => setCreating(true)}>
          Token from a policy…
        </button>
      </header>
      {isCreating && <PolicyTokenDialog policies={names} reload={reload} onClose={() => setCreating(false)} />}
      <table>
        <thead>
          <tr>
            <th class="w-18">Token</th>
            <th class="w-8 medium">Accessor</th>
            <th>Permissions</th>
            <th class="w-6 right medium">Expires</th>
            <th class="w-10">
              <span class="sr-only">Actions</span>
            </th>
          </tr>
        </thead>
        <tbody>
          {tokens.map((one) => (
            <TokenRow key={one.accessor_id} row={one} policies={policies} own={own} reload={reload} />
          ))}
        </tbody>
      </table>
    </section>
  );
}

/** A token's permissions in words. Built-in policies are only named. */
function permissionsText({ policies: names }: Token, policies: readonly Policy[]): string {
  const texts = names.map((name) => {
    if (name === "global-management") return "everything";
    const policy = policies.find((one) => one.name === name);
    return policy === undefined ? name : describeRules(policy.rules);
  });
  return texts.length === 0 ? "nothing" : texts.join("; ");
}

function impersonate(row: Token, own: Token): void {
  impersonation.value = { accessor: row.accessor_id, name: nameOf(row), own: nameOf(own) };
  go(to("kv"));
}

interface TokenRowOptions {
  readonly row: Token;
  readonly policies: readonly Policy[];
  /** The user's own token. */
  readonly own: Token;
  readonly reload: () => void;
}

function TokenRow({ row, policies, own, reload }: TokenRowOptions): JSX.Element {
  const { accessor_id: id, expires_at: expires } = row;
  const [isDialogOpen, setDialog] = useState(false);
  return (
    <>
      <tr>
        <th>
          {nameOf(row)}
          {expires !== null && (
            <span class="narrow-detail">
              <Time of={Date.parse(expires)} before="expires " />
            </span>
          )}
        </th>
        <td class="code medium" title={id}>
          {id.slice(0, 8)}
        </td>
        <td title={row.policies.join(", ")}>{permissionsText(row, policies)}</td>
        <td class="right medium">{expires === null ? "never" : <Time of={Date.parse(expires)} />}</td>
        <td class="right">
          {id !== own.accessor_id && (
            <div class="row-actions">
              <button
                type="button"
                class="text-button"
                aria-label={`View as ${nameOf(row)}`}
                onClick={() => impersonate(row, own)}
              >
                View as
              </button>
              <button
                type="button"
                class="text-button"
                hidden={isDialogOpen}
                aria-label={`Delete token ${nameOf(row)}`}
                onClick={() => setDialog(true)}
              >
                Delete…
              </button>
            </div>
          )}
        </td>
      </tr>
      {isDialogOpen && (
        <tr class="attached">
          <td colSpan={width.value === "narrow" ? 3 : 5}>
            <ConfirmDialog
              confirmLabel="Delete"
              onConfirm={async () => {
                await deleteToken(id);
                reload();
              }}
              onClose={() => setDialog(false)}
            >
              Delete token <b>{nameOf(row)}</b>? Requests with this token will be denied.
            </ConfirmDialog>
          </td>
        </tr>
      )}
    </>
  );
}
