import type { JSX } from "preact";
import { writeAuthMethod, type AuthMethod } from "../api/auth-methods.ts";
import { ConfirmDialog } from "../components/confirm-dialog.tsx";
import { ChoiceField, CodeField, FieldRow, TextField } from "../components/form-fields.tsx";
import { BASE, go, OIDC_CALLBACK, to } from "../router.ts";
import { useAuthMethods } from "../state/access.ts";
import { parseJsonObject } from "../text/json-object.ts";
import { lifetimeIn } from "../text/lifetime.ts";

export interface MethodDraft extends Omit<AuthMethod, "config" | "max_token_ttl"> {
  readonly isNew: boolean;
  readonly ttl: string;
  /** JSON. */
  readonly config: string;
}

/** The fields that a new method of each type usually needs. */
const SKELETONS: Readonly<Record<string, object>> = {
  oidc: {
    oidc_discovery_url: "",
    oidc_client_id: "",
    oidc_client_secret: "",
    oidc_scopes: ["email", "profile"],
    oidc_disable_device_flow: false,
    allowed_redirect_uris: [`${location.origin}${BASE}${OIDC_CALLBACK}`, "http://localhost:8550/oidc/callback"],
    claim_mappings: { email: "email" },
    list_claim_mappings: { groups: "groups" },
  },
  jwt: { jwks_url: "", bound_issuer: "", bound_audiences: [""], claim_mappings: { sub: "sub" } },
  kubernetes: { host: "", ca_cert: "", service_account_jwt: "" },
};

function textOf(config: object | undefined): string {
  return JSON.stringify(config, undefined, 2);
}

export function newMethod(): MethodDraft {
  const texts = { name: "", display_name: "", description: "" };
  return {
    isNew: true,
    modify_index: 0,
    ...texts,
    type: "oidc",
    token_locality: "local",
    ttl: "8h",
    config: textOf(SKELETONS["oidc"]),
  };
}

export function draftOf({ config, max_token_ttl: ttl, ...fields }: AuthMethod): MethodDraft {
  return { isNew: false, ...fields, ttl: ttl ?? "", config: textOf(config) };
}

export interface AuthMethodFormOptions {
  readonly draft: MethodDraft;
  readonly setDraft: (draft: MethodDraft | undefined) => void;
}

/** Edits the configuration in the API's JSON format. The server validates it. */
export function AuthMethodForm({ draft, setDraft }: AuthMethodFormOptions): JSX.Element {
  const { isNew, ttl, config, ...method } = draft;
  const { data: methods = [] } = useAuthMethods();
  const change = (fields: Partial<MethodDraft>): void => setDraft({ ...draft, ...fields });
  const write = async (): Promise<string> => {
    const name = method.name.trim();
    if (isNew && methods.some((one) => one.name === name)) throw new Error(`The auth method ${name} already exists`);
    const parsed = parseJsonObject(config, "The configuration");
    await writeAuthMethod({ ...method, name, max_token_ttl: lifetimeIn(ttl) ?? null, config: parsed });
    // Nobody can log in until it has a binding rule.
    if (isNew) go(to("access", { view: "methods", method: name }));
    return `Saved auth method ${name}`;
  };
  const changeType = (type: string): void =>
    change({ type, config: config === textOf(SKELETONS[method.type]) ? textOf(SKELETONS[type]) : config });
  const fields = (
    <>
      <FieldRow>
        {isNew && <TextField label="Name" isRequired value={method.name} onChange={(name) => change({ name })} />}
        {isNew && <ChoiceField label="Type" value={method.type} of={Object.keys(SKELETONS)} onChange={changeType} />}
        <TextField
          label="Display name"
          value={method.display_name}
          onChange={(next) => change({ display_name: next })}
        />
        <TextField label="Description" value={method.description} onChange={(description) => change({ description })} />
        <TextField
          label="Token lifetime"
          placeholder="unlimited"
          value={ttl}
          onChange={(next) => change({ ttl: next })}
        />
      </FieldRow>
      <CodeField label="Configuration" value={config} onChange={(next) => change({ config: next })} />
    </>
  );
  return (
    <ConfirmDialog
      confirmLabel="Save auth method"
      fields={fields}
      onConfirm={write}
      onClose={() => setDraft(undefined)}
    >
      {isNew
        ? "Fill in the empty fields of the configuration, or remove them."
        : "Changes apply to new logins. A hidden secret is kept unless you replace it."}
    </ConfirmDialog>
  );
}
