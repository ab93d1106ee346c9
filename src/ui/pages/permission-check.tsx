import type { JSX } from "preact";
import type { Token } from "../api/acl.ts";
import { readPermissions, type Permissions, type PermissionQuery } from "../api/permissions.ts";
import { query, updateQuery } from "../router.ts";
import { useLive } from "../state/live.ts";

const RESOURCES = ["kv", "service", "session", "cluster", "acl"] as const;
const LABELS: Readonly<Record<(typeof RESOURCES)[number], string>> = {
  kv: "the key",
  service: "the service",
  session: "sessions",
  cluster: "the cluster",
  acl: "access control",
};

/** Answers whether a token may do something, and names the rule that decides. The question is part of the address. */
export function PermissionCheck({ tokens }: { readonly tokens: readonly Token[] }): JSX.Element {
  const resource = RESOURCES.find((one) => one === query.value.get("resource")) ?? "kv";
  const name = query.value.get("name") ?? "";
  const accessor = query.value.get("token") ?? "";
  const of: PermissionQuery = { resource, name, ...(accessor === "" ? {} : { accessor }) };
  const { data, error } = useLive({
    name: `permissions ${resource} ${accessor} ${name}`,
    kind: "acl",
    load: async (left) => readPermissions(of, left),
  });
  const isNamed = resource === "kv" || resource === "service";
  return (
    <>
      <form class="inline-form" onSubmit={(event) => event.preventDefault()}>
        <label for="who">What may</label>
        <select id="who" value={accessor} onChange={(event) => updateQuery({ token: event.currentTarget.value })}>
          <option value="">the token of this tab</option>
          {tokens.map(({ accessor_id: id, description }) => (
            <option key={id} value={id}>
              {description === "" ? id.slice(0, 8) : description}
            </option>
          ))}
        </select>
        <label for="resource">do with</label>
        <select id="resource" value={resource} onChange={(event) => updateQuery({ resource: event.currentTarget.value })}>
          {RESOURCES.map((one) => (
            <option key={one} value={one}>
              {LABELS[one]}
            </option>
          ))}
        </select>
        {isNamed && (
          <input
            class="code"
            aria-label={resource === "kv" ? "Key" : "Service"}
            placeholder={resource === "kv" ? "config/web/port" : "web"}
            value={name}
            spellcheck={false}
            autocomplete="off"
            onInput={(event) => updateQuery({ name: event.currentTarget.value })}
          />
        )}
      </form>
      <div class="answer" role="status">
        {data === undefined ? (error?.message ?? "") : <Answer permissions={data} />}
      </div>
    </>
  );
}

/** A rule for all names, such as `kv prefix ""`. */
function isEverywhere(rule: string | null): boolean {
  return rule === null || rule.endsWith(' prefix ""');
}

function Answer({ permissions: { enabled, may } }: { readonly permissions: Permissions }): JSX.Element {
  if (!enabled) return <p>Everything: access control is off.</p>;
  return (
    <ul>
      {[...may].map(([capability, { allowed, policy, rule }]) => (
        <li key={capability}>
          <b>{allowed ? "May" : "May not"}</b> {capability}.{" "}
          <span class="muted">
            {policy === null ? (
              allowed ? (
                "No rule denies it, and that is enough in this cluster."
              ) : (
                "No policy of this token allows it."
              )
            ) : (
              <>
                Policy {policy} {allowed ? "allows" : "denies"} it{isEverywhere(rule) ? " everywhere." : ": "}
                {!isEverywhere(rule) && <span class="code">{rule}</span>}
              </>
            )}
          </span>
        </li>
      ))}
    </ul>
  );
}
