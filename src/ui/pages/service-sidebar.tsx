import type { JSX } from "preact";
import type { Check, ServiceDetail } from "../api/services.ts";
import { PropertyList } from "../components/property-list.tsx";
import { Secret } from "../components/secret.tsx";
import { StatusChanges } from "../components/status-changes.tsx";

/** The checks and metadata of all instances together, and their last status changes. */
export function ServiceSidebar({ data: { instances, events } }: { readonly data: ServiceDetail }): JSX.Element {
  // The names of maintenance checks begin with an underscore.
  const checks = [
    ...new Set(instances.flatMap((one) => one.checks.filter(({ name }) => !name.startsWith("_")).map(checkText))),
  ];
  const meta = new Map<string, Set<string>>();
  for (const [name, value] of instances.flatMap((one) => Object.entries(one.meta)))
    meta.set(name, (meta.get(name) ?? new Set()).add(value));
  return (
    <div>
      <section>
        <header>
          <h2>Registration</h2>
        </header>
        <PropertyList
          of={[
            ["Checks", checks.length === 0 ? "none" : <Values key="checks" name="" of={checks.slice(0, 4)} />],
            ...[...meta].map(
              ([name, values]) =>
                [name, <Values key={name} name={name} of={[...values].toSorted().slice(0, 8)} />] as const,
            ),
          ]}
        />
      </section>
      {events.length > 0 && (
        <section>
          <header>
            <h2>Status changes</h2>
          </header>
          <StatusChanges events={events} />
        </section>
      )}
    </div>
  );
}

function checkText({ name, http = "", tcp = "", interval }: Check): string {
  const target = http === "" ? tcp : http;
  if (target === "") return name;
  const path = URL.canParse(http) ? `GET ${new URL(http).pathname}` : `tcp`;
  return `${path}, every ${interval}`;
}

function Values({ name, of: texts }: { readonly name: string; readonly of: readonly string[] }): JSX.Element {
  return <Secret {...{ name, texts }}>{texts.join(", ")}</Secret>;
}
