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
  acl: "ACLs",
};

/** Shows a token's permissions on a name, with the deciding rules. The query is in the URL. */
export function PermissionCheck({ tokens }: { readonly tokens: readonly Token[] }): JSX.Element {
  const resource = RESOURCES.find((one) => one === query.value.get("resource")) ?? "kv";
  const name = query.value.get("name") ?? "";
  const accessor = query.value.get("token") ?? "";
  const of: PermissionQuery = { resource, name, ...(accessor === "" ? {} : { accessor }) };
  const { data, error } = useLive({
    name: `permissions ${resource} ${accessor} ${name}`,
    kind: "acl",
    load: async (abort) => readPermissions(of, abort),
  });
  const isNamed = resource === "kv" || resource === "service";
  return (
    <>
      <form class="inline-form" onSubmit={(event) => event.preventDefault()}>
        <label for="who">Permissions of</label>
        <select id="who" value={accessor} onChange={(event) => updateQuery({ token: event.currentTarget.value })}>
          <option value="">your token</option>
          {tokens.map(({ accessor_id: id, description }) => (
            <option key={id} value={id}>
              {description === "" ? id.slice(0, 8) : description}
            </option>
          ))}
        </select>
        <label for="resource">on</label>
        <select
          id="resource"
          value={resource}
          onChange={(event) => updateQuery({ resource: event.currentTarget.value })}
        >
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
        {data === undefined ? (error?.message ?? "") : <Result permissions={data} />}
      </div>
    </>
  );
}

/** A rule for all names, such as `kv prefix ""`. */
function isEverywhere(rule: string | null): boolean {
  return rule === null || rule.endsWith(' prefix ""');
}

function Result({ permissions: { enabled, may } }: { readonly permissions: Permissions }): JSX.Element {
  if (!enabled) return <p>Full access: ACLs are disabled.</p>;
  return (
    <ul>
      {[...may].map(([capability, { allowed, policy, rule }]) => (
        <li key={capability}>
          <b>
            {capability}: {allowed ? "allowed" : "denied"}.
          </b>{" "}
          <span class="muted">
            {policy === null ? (
              allowed ? (
                "No rule matches, and the default policy is allow."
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
