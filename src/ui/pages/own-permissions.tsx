import type { JSX } from "preact";
import type { Token } from "../api/acl.ts";
import { readPermissions, type Resource } from "../api/permissions.ts";
import { Placeholder } from "../components/empty-state.tsx";
import { to } from "../router.ts";
import { useLive } from "../state/live.ts";
import { describeGrants } from "../text/grants.ts";
import { isScoped, RESOURCE_NAMES, RESOURCES } from "../text/rules.ts";

/** The name with which a rule begins, and what the API allows there. */
interface Place {
  readonly resource: Resource;
  readonly name: string;
  readonly capabilities: readonly string[];
}

/** Where a token's rules allow something, for a token that may not read its policies. */
export function OwnPermissions({ own }: { readonly own: Token }): JSX.Element {
  const { data: places, error } = useLive({ name: "own permissions", kind: "acl", load: readPlaces });
  return (
    <section>
      <header>
        <h2>Your permissions</h2>
      </header>
      {places === undefined ? (
        <Placeholder error={error} />
      ) : (
        <ul class="items">
          {places.map(({ resource, name, capabilities }) => (
            <li key={`${resource} ${name}`}>
              <span>
                <a class="link" href={to("access", { resource, name })}>
                  On {RESOURCE_NAMES[resource]} {name !== "" && <code>{name}</code>}
                </a>
                : {capabilities.join(", ")}
              </span>
            </li>
          ))}
        </ul>
      )}
      <p class="muted">
        Your token has {describeGrants(own)}. A rule may apply to one name or to a prefix, and another may deny a part
        of it: follow a link, or check a name.
      </p>
    </section>
  );
}

async function readPlaces(signal: AbortSignal): Promise<readonly Place[]> {
  const beginnings = async (resource: Resource): Promise<readonly string[]> => {
    // The API names no beginnings for health checks, whose names are those of services.
    const of = resource === "health" ? "service" : resource;
    const { may = {} } = isScoped(of) ? await readPermissions({ resource: of, name: "" }, signal) : {};
    return [...new Set(["", ...Object.values(may).flatMap(({ below = [] }) => below)])].toSorted();
  };
  const placeAt = async (resource: Resource, name: string): Promise<Place> => {
    const { may = {} } = await readPermissions({ resource, name }, signal);
    return { resource, name, capabilities: Object.keys(may).filter((one) => may[one]?.allowed === true) };
  };
  const placesOf = async (resource: Resource): Promise<readonly Place[]> =>
    Promise.all((await beginnings(resource)).map(async (name) => placeAt(resource, name)));
  return (await Promise.all(RESOURCES.map(placesOf))).flat().filter(({ capabilities }) => capabilities.length > 0);
}
