import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { RequestError } from "../api/request.ts";
import { mayDo, type Permissions } from "../api/permissions.ts";
import { readService, type Check, type Instance, type ServiceDetail } from "../api/services.ts";
import { PropertyList } from "../components/property-list.tsx";
import { InstanceTable, worstFirst } from "../components/instance-table.tsx";
import { hasOwnMaintenance, Maintenance } from "../components/maintenance.tsx";
import { StatusIcon } from "../components/status-icon.tsx";
import { EmptyState, Placeholder } from "../components/empty-state.tsx";
import { StatusChanges } from "../components/status-changes.tsx";
import { query, updateQuery, to } from "../router.ts";
import { useLive } from "../state/live.ts";
import { usePermissions } from "../state/permissions.ts";

export function ServicePage(): JSX.Element {
  const name = query.value.get("name") ?? "";
  const { data, error, reload } = useLive({
    name: `service ${name}`,
    kind: "services",
    load: async (signal) => readService(name, signal),
  });
  // Asked together with the service: buttons that come later would move under the reader's hand.
  const permissions = usePermissions({ resource: "service", name });
  if (error instanceof RequestError && error.status === 404) return <Gone name={name} />;
  if (data === undefined) {
    return (
      <>
        <h1>{name}</h1>
        <Placeholder error={error} />
      </>
    );
  }
  const instances = data.instances.toSorted(worstFirst);
  return (
    <>
      <Head key={`${name} ${query.value.get("ask") ?? ""}`} {...{ service: name, instances, permissions, reload }} />
      <div class="with-sidebar">
        <InstanceTable
          title="Instances"
          instances={instances.map((one) => ({ ...one, service: name }))}
          {...{ permissions, reload }}
        />
        <Registered data={data} />
      </div>
    </>
  );
}

interface HeadOptions {
  readonly service: string;
  readonly instances: readonly Instance[];
  /** Undefined: not known yet. */
  readonly permissions: Permissions | undefined;
  readonly reload: () => void;
}

function Head({ service, instances, permissions, reload }: HeadOptions): JSX.Element {
  const [isDialogOpen, setDialog] = useState(query.value.get("ask") === "maintenance");
  const passing = instances.filter(({ status }) => status === "passing").length;
  const isInMaintenance = instances.every(({ status }) => status === "maintenance");
  const ids = instances.filter((one) => hasOwnMaintenance(one) === isInMaintenance).map(({ id }) => id);
  return (
    <>
      <div class="head">
        <div>
          <h1 class="with-icon">
            <StatusIcon of={markOf(instances)} />
            {service}
          </h1>
          <p class="description">{passingText(passing, instances.length)}</p>
        </div>
        {instances.length > 1 && ids.length > 0 && mayDo(permissions, "register") && (
          <div class="actions">
            <button type="button" hidden={isDialogOpen} onClick={() => setDialog(true)}>
              {isInMaintenance ? "End maintenance…" : "Start maintenance…"}
            </button>
          </div>
        )}
      </div>
      {isDialogOpen && ids.length > 0 && mayDo(permissions, "register") && (
        <Maintenance
          {...{ service, isInMaintenance, reload }}
          instances={ids}
          isWhole
          onClose={() => {
            setDialog(false);
            updateQuery({ ask: "" });
          }}
        />
      )}
    </>
  );
}

/** Red is for a service of which clients get no instance. */
function markOf(instances: readonly Instance[]): string {
  const [worst] = instances;
  const isServed = instances.some(({ status }) => status === "passing" || status === "warning");
  return worst?.status === "critical" && isServed ? "warning" : (worst?.status ?? "");
}

function passingText(passing: number, all: number): string {
  if (all === 1) return passing === 1 ? "Its instance passes." : "Its only instance does not pass: clients get none.";
  if (passing === all) return `All ${all} instances pass.`;
  return passing === 0
    ? `None of its ${all} instances passes: clients get none.`
    : `${passing} of ${all} instances pass. Clients get only those.`;
}

function Gone({ name }: { readonly name: string }): JSX.Element {
  return (
    <>
      <h1>{name}</h1>
      <EmptyState title="No instance of it is registered">
        <p>
          It was deregistered, or never had this name. <a href={to("services")}>Show all services</a>
        </p>
      </EmptyState>
    </>
  );
}

function Registered({ data: { instances, events } }: { readonly data: ServiceDetail }): JSX.Element {
  const tags = [...new Set(instances.flatMap((one) => one.tags))].toSorted();
  // The check that stands for maintenance begins with an underscore.
  const checks = [
    ...new Set(instances.flatMap((one) => one.checks.filter(({ name }) => !name.startsWith("_")).map(checkText))),
  ];
  const meta = new Map<string, Set<string>>();
  for (const [name, value] of instances.flatMap((one) => [...one.meta]))
    meta.set(name, (meta.get(name) ?? new Set()).add(value));
  return (
    <div>
      <section>
        <header>
          <h2>Registered</h2>
        </header>
        <PropertyList
          of={[
            ["Tags", tags.length === 0 ? "none" : tags.join(", ")],
            ["Checks", checks.length === 0 ? "none" : checks.slice(0, 4).join(", ")],
            ...[...meta].map(([name, values]) => [name, [...values].toSorted().slice(0, 8).join(", ")] as const),
          ]}
        />
      </section>
      {events.length > 0 && (
        <section>
          <header>
            <h2>Changes of status</h2>
          </header>
          <StatusChanges events={events} />
        </section>
      )}
    </div>
  );
}

function checkText({ name, http, tcp, interval }: Check): string {
  const target = http === "" ? tcp : http;
  if (target === "") return name;
  const path = URL.canParse(http) ? `GET ${new URL(http).pathname}` : `tcp`;
  return `${path}, every ${interval}`;
}
