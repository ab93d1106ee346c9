import type { JSX } from "preact";
import { explainPermissions, nameOf, type Explanation } from "../api/acl.ts";
import type { PermissionQuery, Resource } from "../api/permissions.ts";
import { query, updateQuery } from "../router.ts";
import { useTokens } from "../state/access.ts";
import { useDebounced } from "../state/debounce.ts";
import { useLive } from "../state/live.ts";
import { attention } from "../state/poll.ts";
import { RESOURCE_NAMES, RESOURCES } from "../text/rules.ts";
import { Time } from "../text/times.tsx";

/** What a name stands for, and what the names with a prefix do. */
const NAMED: Readonly<Partial<Record<Resource, { readonly one: string; readonly all: string }>>> = {
  kv: { one: "The key", all: "All keys" },
  service: { one: "The service", all: "All services" },
  health: { one: "The health checks of the service", all: "The health checks of all services" },
};

/** Shows a token's permissions on a name, each with the deciding rule and its origin. The query is in the URL. */
export function PermissionCheck({ isAdmin = true }: { readonly isAdmin?: boolean }): JSX.Element {
  const resource = RESOURCES.find((one) => one === query.value.get("resource")) ?? "kv";
  const isNamed = resource in NAMED;
  const name = isNamed ? (query.value.get("name") ?? "") : "";
  const accessor = query.value.get("token") ?? "";
  const settled = useDebounced(name);
  const of: PermissionQuery = { resource, name: isNamed ? settled : "", ...(accessor === "" ? {} : { accessor }) };
  const { data, error } = useLive({
    name: `explanations ${resource} ${accessor} ${of.name}`,
    kind: "acl",
    load: async (abort) => explainPermissions(of, abort),
  });
  const answer =
    data === undefined || error !== undefined ? <>{error?.message}</> : <Decisions {...{ resource }} of={data} />;
  // A team's token lacks most permissions on all keys, which says nothing about its own.
  const isAsked = isAdmin || name !== "" || query.value.has("resource");
  return (
    <section>
      <header>
        <h2>Check permissions</h2>
      </header>
      <form class="inline-form" onSubmit={(event) => event.preventDefault()}>
        <label for="who">Permissions of</label>
        <select id="who" value={accessor} onChange={(event) => updateQuery({ token: event.currentTarget.value })}>
          <option value="">your token</option>
          {isAdmin && <TokenOptions chosen={accessor} />}
        </select>
        <label for="resource">on</label>
        <select
          id="resource"
          value={resource}
          onChange={(event) => updateQuery({ resource: event.currentTarget.value })}
        >
          {RESOURCES.map((one) => (
            <option key={one} value={one}>
              {RESOURCE_NAMES[one]}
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
        {isAdmin && accessor !== "" ? <UntilExpiry accessor={accessor}>{answer}</UntilExpiry> : isAsked && answer}
      </div>
    </section>
  );
}

/** An expiry changes no index, so nothing reloads the answer. The user's own expiry leads to the login page. */
function UntilExpiry({
  accessor,
  children,
}: {
  readonly accessor: string;
  readonly children: JSX.Element;
}): JSX.Element {
  const { data: tokens } = useTokens();
  const expiry = tokens?.find(({ accessor_id: id }) => id === accessor)?.expires_at ?? null;
  const now = attention.value?.now;
  if (expiry === null || now === undefined || Date.parse(now) < Date.parse(expiry)) return children;
  return (
    <p>
      <b>Everything is denied.</b> The token <Time of={Date.parse(expiry)} before="expired " hasSeconds />.
    </p>
  );
}

/** Logins may be thousands: one of them is chosen in the list of tokens. */
function TokenOptions({ chosen }: { readonly chosen: string }): JSX.Element {
  const { data: tokens = [] } = useTokens();
  return (
    <>
      {tokens
        .filter(({ accessor_id: id, auth_method: method }) => method === null || id === chosen)
        .map((token) => (
          <option key={token.accessor_id} value={token.accessor_id} selected={token.accessor_id === chosen}>
            {nameOf(token)}
          </option>
        ))}
    </>
  );
}

/** The decisions on the name itself, then those on all names that begin with it. */
function Decisions({
  resource,
  of,
}: {
  readonly resource: Resource;
  readonly of: readonly Explanation[];
}): JSX.Element {
  const nouns = NAMED[resource];
  const groups = [false, true].map((isPrefix) => of.filter(({ prefix }) => prefix === isPrefix));
  const titleOf = ({ prefix: isPrefix, name }: Explanation): string => {
    if (!isPrefix) return `${nouns?.one} ${name}`;
    return name === "" ? `${nouns?.all}` : `${nouns?.all} with the prefix ${name}`;
  };
  return (
    <>
      {groups.map(
        (group) =>
          group[0] !== undefined && (
            <div key={group[0].prefix} role="group" aria-label={nouns && titleOf(group[0])}>
              {nouns !== undefined && <h3>{titleOf(group[0])}</h3>}
              <DecisionList of={group} />
            </div>
          ),
      )}
    </>
  );
}

function DecisionList({ of: all }: { readonly of: readonly Explanation[] }): JSX.Element {
  return (
    <ul class="items">
      {all.map(({ capability, allowed, summary, rule, remedy }) => (
        <li key={capability}>
          <b>
            {capability}: {allowed ? "allowed" : "denied"}
          </b>
          <p>
            {summary}
            {rule === null ? "." : ": "}
            {rule !== null && <code>{rule}</code>}
          </p>
          {remedy !== null && <p>{remedy}</p>}
        </li>
      ))}
    </ul>
  );
}
