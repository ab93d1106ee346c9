import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { plural } from "../../base/quantity-text.ts";
import {
  createToken,
  deleteAclObject,
  previewRules,
  readAclObject,
  writePolicy,
  type Policy,
  type Token,
} from "../api/acl.ts";
import { orReadBack } from "../api/read-back.ts";
import { RequestError } from "../api/request.ts";
import { Command } from "../components/copy.tsx";
import { to } from "../router.ts";
import { useAttempt } from "../state/attempt.ts";
import { useDebounced } from "../state/debounce.ts";
import { formDraft } from "../state/form-drafts.ts";
import { useLive } from "../state/live.ts";
import { describeRules } from "../text/rules.ts";

const LEVELS = [
  { label: "read", kv: ["read", "list"], service: ["read"], health: ["read"] },
  { label: "read and write", kv: ["read", "list", "write"], service: ["read", "register"], health: ["read", "write"] },
  {
    label: "read, write and delete",
    kv: ["read", "list", "write", "delete"],
    service: ["read", "register", "deregister"],
    health: ["read", "write"],
  },
] as const;

const SCOPES = [
  { label: "keys with a prefix", resources: ["kv"], isAll: false },
  { label: "all keys", resources: ["kv"], isAll: true },
  { label: "services with a prefix", resources: ["service", "health"], isAll: false },
  { label: "all services", resources: ["service", "health"], isAll: true },
] as const;

const TTLS = [
  { label: "12 hours", ttl: "12h" },
  { label: "30 days", ttl: "720h" },
  { label: "1 year", ttl: "8760h" },
  { label: "never", ttl: "" },
] as const;

/** One rule of the form. */
interface Grant {
  readonly level: (typeof LEVELS)[number];
  readonly scope: (typeof SCOPES)[number];
  readonly prefix: string;
}

const DEFAULT_GRANT: Grant = { level: LEVELS[0], scope: SCOPES[0], prefix: "" };

interface Draft {
  readonly name: string;
  readonly grants: readonly Grant[];
  readonly expiry: (typeof TTLS)[number];
}

const EMPTY_DRAFT: Draft = { name: "", grants: [DEFAULT_GRANT], expiry: TTLS[1] };

interface PrefixRule {
  readonly resource: string;
  readonly prefix: string;
  readonly capabilities: readonly string[];
}

/** Undefined while a prefix is missing: an empty prefix matches every name, which must be an explicit choice. */
function rulesOf(grants: readonly Grant[]): readonly PrefixRule[] | undefined {
  if (grants.some(({ scope, prefix }) => !scope.isAll && prefix.trim() === "")) return undefined;
  return grants.flatMap(({ level, scope: { resources, isAll }, prefix }) =>
    resources.map((resource) => ({ resource, prefix: isAll ? "" : prefix.trim(), capabilities: level[resource] })),
  );
}

interface Created {
  readonly name: string;
  readonly secret: string;
  readonly url: string;
}

/** The policy that this form created for the token, if it is among these. */
export function ownPolicyOf(token: Token, policies: readonly Policy[]): Policy | undefined {
  return policies.find(
    ({ name, description }) => token.policies.includes(name) && description === `For ${token.description}`,
  );
}

async function createWithPolicy(description: string, rules: readonly PrefixRule[], ttl: string): Promise<Created> {
  const suffix = crypto.getRandomValues(new Uint32Array(1))[0]?.toString(36) ?? "";
  const name = `${description.replaceAll(/[^\w.-]+/g, "-")}-${suffix}`;
  const read = async (): Promise<Policy | undefined> => readAclObject<Policy>("policies", name);
  // The name is random, so a policy that has it is this one.
  const exists = async (): Promise<boolean> => (await read()) !== undefined;
  await orReadBack(writePolicy({ name, description: `For ${description}`, rules }, 0), exists);
  const remove = async (): Promise<void> => deleteAclObject("policies", name, (await read())?.modify_index ?? 0);
  const secret = await createToken({ description, policies: [name], ttl }).catch(async (cause: unknown) => {
    const isRejected = cause instanceof RequestError && cause.status >= 400 && cause.status < 500;
    if (isRejected) await remove().catch(() => undefined);
    throw cause;
  });
  const { resource, prefix } = rules[0] ?? {};
  return {
    name: description,
    secret,
    url: location.origin + (resource === "kv" ? to("kv", { prefix }) : to("services", { q: prefix })),
  };
}

/** Creates a token with a policy of its own, and previews what it gives access to. */
export function CreateToken(): JSX.Element {
  const { draft = EMPTY_DRAFT, edit: setDraft, close } = formDraft<Draft>("token for a prefix");
  const { name, grants, expiry } = draft;
  const setGrants = (next: readonly Grant[]): void => setDraft({ ...draft, grants: next });
  const [created, setCreated] = useState<Created | undefined>(undefined);
  const { isBusy, error, run } = useAttempt();
  const rules = rulesOf(grants);
  const submit = (event: Event): void => {
    event.preventDefault();
    run(async () => {
      if (rules === undefined) throw new Error("Enter a prefix, or choose all keys or all services");
      setCreated(await createWithPolicy(name, rules, expiry.ttl));
      close();
    });
  };
  if (created !== undefined) return <CreatedToken {...created} onClose={() => setCreated(undefined)} />;
  return (
    <form onSubmit={submit}>
      <div class="inline-form token-rule">
        <label for="token-name">Token name</label>
        <input
          id="token-name"
          required
          value={name}
          onInput={(event) => setDraft({ ...draft, name: event.currentTarget.value })}
        />
        <span class="field">
          <span class="muted">Expires</span>
          <Select
            label="Expires"
            value={expiry}
            options={TTLS}
            onChange={(next) => setDraft({ ...draft, expiry: next })}
          />
        </span>
      </div>
      {grants.map((grant, position) => (
        <div class="inline-form token-rule" key={position}>
          <GrantFields grant={grant} onChange={(next) => setGrants(grants.with(position, next))} />
          {grants.length > 1 && (
            <button type="button" class="text-button" onClick={() => setGrants(grants.toSpliced(position, 1))}>
              Remove rule
            </button>
          )}
        </div>
      ))}
      {rules !== undefined && <Preview rules={rules} />}
      <div class="bar">
        <button class="primary" disabled={isBusy}>
          Create token
        </button>
        <button type="button" class="text-button" onClick={() => setGrants([...grants, DEFAULT_GRANT])}>
          Add rule
        </button>
      </div>
      {error !== "" && (
        <p class="red" role="alert">
          {error}.
        </p>
      )}
    </form>
  );
}

interface GrantFieldsOptions {
  readonly grant: Grant;
  readonly onChange: (grant: Grant) => void;
}

function GrantFields({ grant, onChange }: GrantFieldsOptions): JSX.Element {
  return (
    <>
      <span class="muted">Allow to</span>
      <Select label="Access" value={grant.level} options={LEVELS} onChange={(level) => onChange({ ...grant, level })} />
      <Select label="Scope" value={grant.scope} options={SCOPES} onChange={(scope) => onChange({ ...grant, scope })} />
      {!grant.scope.isAll && (
        <input
          class="code"
          aria-label="Prefix"
          placeholder="Prefix (required)"
          spellcheck={false}
          autocomplete="off"
          value={grant.prefix}
          onInput={(event) => onChange({ ...grant, prefix: event.currentTarget.value })}
        />
      )}
    </>
  );
}

/** The rules in words, and the existing keys and services that they do and do not cover. */
function Preview({ rules }: { readonly rules: readonly PrefixRule[] }): JSX.Element {
  const json = useDebounced(JSON.stringify(rules));
  const { data } = useLive({ name: `preview ${json}`, kind: "kv", load: async (abort) => previewRules(json, abort) });
  const listed = data?.keys.folders.reduce((sum, { keys }) => sum + keys, 0) ?? 0;
  return (
    <div role="status">
      <p class="answer">
        The token may <b>{describeRules(rules)}</b>, including those created later.
      </p>
      {data !== undefined && (
        <div class="token-preview">
          <div>
            <h3>Accessible now</h3>
            <ul>
              {data.keys.folders.map(({ prefix, keys }) => (
                <li key={prefix}>
                  <span class="code">{prefix}</span>
                  <span>{plural(keys, "key")}</span>
                </li>
              ))}
              {listed < data.keys.open && <li>{plural(data.keys.open - listed, "more key")}</li>}
              {data.services.open > 0 && <li>{plural(data.services.open, "service")}</li>}
              {data.keys.open + data.services.open === 0 && <li>nothing yet</li>}
            </ul>
          </div>
          <div>
            <h3>Not granted</h3>
            <ul>
              {data.keys.total > data.keys.open && <li>{plural(data.keys.total - data.keys.open, "other key")}</li>}
              {data.services.total > data.services.open && (
                <li>{plural(data.services.total - data.services.open, "other service")}</li>
              )}
              <li>machines, servers, sessions and ACLs</li>
            </ul>
          </div>
        </div>
      )}
    </div>
  );
}

interface SelectOptions<Option> {
  readonly label: string;
  readonly value: Option;
  readonly options: readonly Option[];
  readonly onChange: (value: Option) => void;
}

function Select<Option extends { readonly label: string }>(props: SelectOptions<Option>): JSX.Element {
  const { label, value, options, onChange } = props;
  return (
    <select
      aria-label={label}
      value={value.label}
      onChange={(event) => onChange(options[event.currentTarget.selectedIndex] ?? value)}
    >
      {options.map((option) => (
        <option key={option.label}>{option.label}</option>
      ))}
    </select>
  );
}

interface CreatedTokenOptions extends Created {
  readonly onClose: () => void;
}

function CreatedToken({ name, secret, url, onClose }: CreatedTokenOptions): JSX.Element {
  return (
    <div class="note" role="status">
      <h2>Token {name} created. Its secret is shown only once.</h2>
      <Command text={secret} />
      <p>This link opens what the token may access, and asks for the token:</p>
      <Command text={url} />
      <div class="actions">
        <button type="button" onClick={onClose}>
          Done
        </button>
      </div>
    </div>
  );
}
