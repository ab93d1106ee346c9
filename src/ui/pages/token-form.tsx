import type { JSX } from "preact";
import { createToken, updateToken, type Token } from "../api/acl.ts";
import { ConfirmDialog } from "../components/confirm-dialog.tsx";
import { Copy } from "../components/copy.tsx";
import { FieldRow, TextField } from "../components/form-fields.tsx";
import { GrantFields } from "../components/grant-fields.tsx";
import { attention } from "../state/poll.ts";
import { changedGrants, grantListOf, NEW_GRANT, type Grant } from "../text/grants.ts";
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
  readonly setDraft: (draft: TokenDraft | undefined) => void;
  readonly onCreated?: (secret: string) => void;
}

/** Creates or edits a token with existing policies and roles, identities and templated policies. */
export function TokenForm({ draft, setDraft, onCreated }: TokenFormOptions): JSX.Element {
  const { accessor, description, ttl, grants, base } = draft;
  const isNew = accessor === "";
  const change = (fields: Partial<TokenDraft>): void => setDraft({ ...draft, ...fields });
  const write = async (): Promise<string | void> => {
    const fields = { description, ...changedGrants(base, grants, attention.peek()?.cluster ?? "") };
    if (!isNew) return updateToken(accessor, fields, draft.cas).then(() => `Saved token ${description}`);
    const secret = await createToken({ ...fields, ttl: lifetimeIn(ttl) ?? "" });
    return onCreated?.(secret);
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
    <ConfirmDialog
      confirmLabel={isNew ? "Create" : "Save token"}
      fields={fields}
      onConfirm={write}
      onClose={() => setDraft(undefined)}
    >
      The token has the permissions of all its grants.{!isNew && " Changes apply immediately."}
    </ConfirmDialog>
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
