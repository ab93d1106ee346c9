import type { JSX } from "preact";
import { useEffect } from "preact/hooks";
import { instanceFilter } from "../../base/instance-filter.ts";
import { plural } from "../../base/quantity-text.ts";
import { RequestError } from "../api/request.ts";
import { mayDo, type Permissions } from "../api/permissions.ts";
import { hasOwnMaintenance, isUsable, readService, type Instance } from "../api/services.ts";
import { InstanceTable, worstFirst } from "../components/instance-table.tsx";
import { Maintenance } from "../components/maintenance.tsx";
import { MissingServices } from "../components/missing-services.tsx";
import { useDialog } from "../components/use-dialog.tsx";
import { StatusIcon } from "../components/status-icon.tsx";
import { EmptyState } from "../components/empty-state.tsx";
import { filterText, query, updateQuery, to } from "../router.ts";
import { useLive } from "../state/live.ts";
import { usePermissions } from "../state/permissions.ts";
import { lazy } from "../components/lazy.tsx";
import { FilterBar } from "../components/filter-bar.tsx";

const ServiceHistory = lazy(async () => (await import("./service-history.tsx")).ServiceHistory, true);
const ServiceSidebar = lazy(async () => (await import("./service-sidebar.tsx")).ServiceSidebar, true);

export function ServicePage(): JSX.Element {
  const name = query.value.get("name") ?? "";
  const { data, error, reload } = useLive({
    name: `service ${name}`,
    kind: "services",
    load: async (signal) => readService(name, signal),
  });
  // Requested together with the service: buttons that appear later would shift the layout.
  const permissions = usePermissions({ resource: "service", name });
  if (error instanceof RequestError && error.status === 404) return <NotFound name={name} />;
  if (data === undefined) {
    return (
      <>
        <h1>{name}</h1>
        <MissingServices error={error} name={name} />
      </>
    );
  }
  const instances = worstFirst(data.instances);
  const words = filterText.value;
  return (
    <>
      <Header key={name} {...{ service: name, instances, permissions, reload }} />
      {(instances.length > 1 || words !== "") && (
        <FilterBar label="Filter instances" placeholder="ID, address, machine, status, tag:v2, zone=a" />
      )}
      <div class="with-sidebar">
        <div>
          <InstanceTable
            title="Instances"
            instances={instances.map((one) => ({ ...one, service: name }))}
            filter={instanceFilter(words)}
            {...{ permissions, reload }}
          />
          <ServiceHistory key={name} service={name} />
        </div>
        <ServiceSidebar data={data} />
      </div>
    </>
  );
}

interface HeaderOptions {
  readonly service: string;
  readonly instances: readonly Instance[];
  /** Undefined while loading. */
  readonly permissions: Permissions | undefined;
  readonly reload: () => void;
}

function Header({ service, instances, permissions, reload }: HeaderOptions): JSX.Element {
  const dialog = useDialog();
  const matches = instanceFilter(filterText.value);
  const filtered = mayDo(permissions, "register") ? instances.filter((one) => matches({ ...one, service })) : [];
  const affectedBy = (isEnd: boolean): readonly Instance[] =>
    filtered.filter((one) => hasOwnMaintenance(one) === isEnd);
  const open = (isInMaintenance: boolean): void => {
    const affected = affectedBy(isInMaintenance);
    const isLast = affected.filter(isUsable).length === instances.filter(isUsable).length;
    dialog.open((onClose) => (
      <Maintenance {...{ service, isInMaintenance, isLast, reload, onClose }} instances={affected} />
    ));
  };
  const asked = query.value.get("ask");
  useEffect(() => {
    if (asked === null || permissions === undefined) return;
    updateQuery({ ask: "" });
    if (affectedBy(asked === "end").length > 0) open(asked === "end");
  }, [asked, permissions]);
  return (
    <>
      <div class="head">
        <div>
          <h1 class="with-icon">
            <StatusIcon of={iconOf(instances)} />
            {service}
          </h1>
          <p class="description">{healthText(instances)}</p>
        </div>
        {instances.length > 1 && (
          <div class="actions">
            {[false, true].map(
              (isEnd) =>
                affectedBy(isEnd).length > 0 && (
                  <button key={isEnd} type="button" hidden={dialog.isOpen} onClick={() => open(isEnd)}>
                    {isEnd ? "End" : "Start"} maintenance…
                  </button>
                ),
            )}
          </div>
        )}
      </div>
      {dialog.element}
    </>
  );
}

/** Red is reserved for a service without a usable instance. */
function iconOf(instances: readonly Instance[]): string {
  const { status = "" } = instances[0] ?? {};
  if (status === "warning") return "notice";
  return status === "critical" && instances.some(isUsable) ? "warning" : status;
}

function healthText(instances: readonly Instance[]): string {
  const counts = Map.groupBy(instances, ({ status }) => status);
  const parts = [...counts].map(
    ([status, { length }]) => `${length} ${status === "maintenance" ? "in " : ""}${status}`,
  );
  const isCritical = counts.has("critical");
  const state = instances.some(isUsable)
    ? isCritical
      ? "Degraded"
      : counts.has("warning")
        ? "Warning"
        : counts.has("maintenance")
          ? "Partly in maintenance"
          : "Healthy"
    : `${isCritical ? "Down" : "Unavailable"}: no usable instance`;
  return `${state}. ${plural(instances.length, "instance")}: ${parts.join(", ")}.`;
}

function NotFound({ name }: { readonly name: string }): JSX.Element {
  return (
    <>
      <h1>{name}</h1>
      <EmptyState title="Service not found">
        <p>
          It was deregistered or never existed. <a href={to("services")}>Show all services</a>
        </p>
      </EmptyState>
    </>
  );
}
