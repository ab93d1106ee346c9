import type { JSX } from "preact";
import { createToken, readAclObject, updateToken, type Token } from "../api/acl.ts";
import { AclForm } from "../components/acl-form.tsx";
import { Copy } from "../components/copy.tsx";
import { FieldRow, TextField } from "../components/form-fields.tsx";
import { GrantFields } from "../components/grant-fields.tsx";
import { formDraft } from "../state/form-drafts.ts";
import { attention } from "../state/poll.ts";
import { changedGrants, grantListOf, grantsText, NEW_GRANT, type Grant } from "../text/grants.ts";
import { lifetimeIn } from "../text/lifetime.ts";

export interface TokenDraft {
  /** Empty: a new token. */
  readonly accessor: string;
  /** The index of the token when the form was opened. */
  readonly cas: number;
  readonly description: string;
  readonly ttl: string;
  readonly grants: readonly Grant[];
  /** The grants when the form was opened. */
  readonly base: readonly Grant[];
}

export const NEW_TOKEN: TokenDraft = {
  accessor: "",
  cas: 0,
  description: "",
  ttl: "12h",
  grants: [NEW_GRANT],
  base: [],
};

export function draftOf(token: Token): TokenDraft {
  const grants = grantListOf(token);
  return {
    accessor: token.accessor_id,
    cas: token.modify_index,
    description: token.description,
    ttl: "",
    grants,
    base: grants,
  };
}

export interface TokenFormOptions {
  readonly draft: TokenDraft;
  readonly onCreated?: (secret: string) => void;
}

/** Creates or edits a token with existing policies and roles, identities and templated policies. */
export function TokenForm({ draft, onCreated }: TokenFormOptions): JSX.Element {
  const { accessor, description, ttl, grants } = draft;
  const form = formDraft<TokenDraft>("token");
  const datacenter = attention.peek()?.cluster ?? "";
  const isNew = accessor === "";
  const change = (fields: Partial<TokenDraft>): void => form.edit({ ...draft, ...fields });
  const write = async ({ base, cas }: TokenDraft): Promise<void> => {
    const fields = { description, ...changedGrants(base, grants, datacenter) };
    if (!isNew) return updateToken(accessor, fields, cas);
    const secret = await createToken({ ...fields, ttl: lifetimeIn(ttl) ?? "" });
    return onCreated?.(secret);
  };
  const read = async (): Promise<TokenDraft | undefined> => {
    // A new token whose response was lost is of no use without its secret.
    const stored = isNew ? undefined : await readAclObject<Token>("tokens", accessor);
    return stored && draftOf(stored);
  };
  const fields = (
    <>
      <FieldRow>
        <TextField
          label="Name"
          isRequired={isNew}
          value={description}
          onChange={(next) => change({ description: next })}
        />
        {isNew && (
          <TextField label="Expires after" placeholder="never" value={ttl} onChange={(next) => change({ ttl: next })} />
        )}
      </FieldRow>
      <GrantFields owner="token" grants={grants} onChange={(next) => change({ grants: next })} />
    </>
  );
  return (
    <AclForm
      kind="token"
      confirmLabel={isNew ? "Create" : "Save token"}
      {...{ form, draft, isNew, fields, write, read }}
      textOf={(one) => grantsText(one.description, one.grants, datacenter)}
      asNew={{ ...NEW_TOKEN, description, grants }}
      onSaved={() => (isNew ? undefined : `Saved token ${description === "" ? accessor : description}`)}
    >
      The token has the permissions of all its grants.{!isNew && " Changes apply immediately."}
    </AclForm>
  );
}

export interface SecretNoticeOptions {
  readonly name: string;
  readonly secret: string;
  readonly onClose: () => void;
}

/** Shows a new token's secret once: the cluster stores only a hash. */
export function SecretNotice({ name, secret, onClose }: SecretNoticeOptions): JSX.Element {
  return (
    <div class="dialog" role="status">
      <p>
        The secret of <b>{name}</b> is shown only once: <code>{secret}</code>
      </p>
      <div class="actions">
        <Copy text={secret} />
        <button type="button" onClick={onClose}>
          Close
        </button>
      </div>
    </div>
  );
}
