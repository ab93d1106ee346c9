import type { JSX } from "preact";
import { readAclObject } from "../api/acl.ts";
import { writeAuthMethod, type AuthMethod } from "../api/auth-methods.ts";
import { AclForm } from "../components/acl-form.tsx";
import { ChoiceField, CodeField, FieldRow, TextField } from "../components/form-fields.tsx";
import { BASE, go, OIDC_CALLBACK, to } from "../router.ts";
import { formDraft } from "../state/form-drafts.ts";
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

/** The configuration is compared as it is written. A new secret never equals the placeholder of the stored one. */
function comparableText({
  type,
  display_name: label,
  description,
  token_locality: locality,
  ttl,
  config,
}: MethodDraft): string {
  const fields = [`Type: ${type}`, `Display name: ${label}`, `Description: ${description}`];
  return [...fields, `Token locality: ${locality}`, `Token lifetime: ${ttl}`, config].join("\n");
}

/** Edits the configuration in the API's JSON format. The server validates it. */
export function AuthMethodForm({ draft }: { readonly draft: MethodDraft }): JSX.Element {
  const { isNew, ttl, config, ...method } = draft;
  const name = method.name.trim();
  const form = formDraft<MethodDraft>("auth method");
  const change = (fields: Partial<MethodDraft>): void => form.edit({ ...draft, ...fields });
  const write = async ({ modify_index: cas }: MethodDraft): Promise<void> => {
    const parsed = parseJsonObject(config, "The configuration");
    await writeAuthMethod({
      ...method,
      name,
      modify_index: cas,
      max_token_ttl: lifetimeIn(ttl) ?? null,
      config: parsed,
    });
  };
  const onSaved = (): string => {
    // Nobody can log in until it has a binding rule.
    if (isNew) go(to("access", { view: "methods", method: name }));
    return `Saved auth method ${name}`;
  };
  const changeType = (type: string): void =>
    change({ type, config: config === textOf(SKELETONS[method.type]) ? textOf(SKELETONS[type]) : config });
  const fields = (
    <>
      <FieldRow>
        {isNew && <TextField label="Name" isRequired value={method.name} onChange={(next) => change({ name: next })} />}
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
    <AclForm
      kind="auth method"
      {...{ form, draft, isNew, fields, write, onSaved }}
      read={async () => readAclObject<AuthMethod>("auth-methods", name).then((stored) => stored && draftOf(stored))}
      textOf={comparableText}
      asNew={{ ...draft, isNew: true, modify_index: 0 }}
    >
      {isNew
        ? "Fill in the empty fields of the configuration, or remove them."
        : "Changes apply to new logins. A hidden secret is kept unless you replace it."}
    </AclForm>
  );
}
