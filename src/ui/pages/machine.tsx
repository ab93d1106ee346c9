import type { JSX } from "preact";
import { idWord } from "../../base/instance-filter.ts";
import { plural } from "../../base/quantity-text.ts";
import { findInstances } from "../api/find-instances.ts";
import { isUnreachable, setMachineMaintenance, readMachine, type MachineDetail as Machine } from "../api/machines.ts";
import { RequestError } from "../api/request.ts";
import { mayDo } from "../api/permissions.ts";
import { Command } from "../components/copy.tsx";
import { PropertyList } from "../components/property-list.tsx";
import { Output } from "../components/check-output.tsx";
import { InstanceTable, worstFirst } from "../components/instance-table.tsx";
import { MaintenanceDialog } from "../components/maintenance.tsx";
import { StatusIcon } from "../components/status-icon.tsx";
import { EmptyState, Placeholder } from "../components/empty-state.tsx";
import { StatusChanges } from "../components/status-changes.tsx";
import { useDialog } from "../components/use-dialog.tsx";
import { query, to } from "../router.ts";
import { useLive, type Live } from "../state/live.ts";
import { usePermissions } from "../state/permissions.ts";
import { useServerNames } from "../state/server-names.ts";
import { shellWord } from "../../base/shell-word.ts";
import { timeOfDay } from "../text/times.tsx";
import { ServiceLinks } from "../components/service-names.tsx";

/** A node with its instances and their status changes, by name or address. */
const WHY_SILENT: Readonly<Record<string, string>> = {
  away: "Restarting",
  held: "Suspected partition: many machines disconnected at once",
};

export function MachinePage(): JSX.Element {
  const name = query.value.get("name") ?? "";
  const { data, error, reload } = useMachine(name);
  const permissions = usePermissions({ resource: "service", name: "" });
  if (data === undefined || (error instanceof RequestError && error.status === 404)) {
    const isGone = error instanceof RequestError && error.status === 404;
    return (
      <>
        <h1>{name}</h1>
        {isGone ? <NoMachine name={name} /> : <Placeholder error={error} />}
      </>
    );
  }
  const { instances, checks, events } = data;
  // The heading already says that the node is unreachable.
  const failing = hasLostAgent(data)
    ? []
    : checks.filter(({ status, output }) => status !== "passing" && output !== "");
  return (
    <>
      <Header key={data.name} machine={data} reload={reload} />
      <div class="with-sidebar">
        <div>
          {hasLostAgent(data) && <WhatToDo name={data.name} />}
          {failing.map((check) => (
            <Output key={check.id} check={check} />
          ))}
          {instances.length === 0 ? (
            <EmptyState
              title={
                data.services_filtered
                  ? "No services that your token can read"
                  : "No services are registered on this node"
              }
            />
          ) : (
            <InstanceTable
              title="Instances"
              lastOf={data.last_instance_of}
              instances={worstFirst(instances)}
              machine={data.name}
              {...{ permissions, reload }}
            />
          )}
        </div>
        <div>
          <section>
            <header>
              <h2>Machine</h2>
            </header>
            <PropertyList of={propertiesOf(data)} />
          </section>
          {events.length > 0 && <RecentEvents machine={data} />}
        </div>
      </div>
    </>
  );
}

/** An instance may have an address of its own, which is no node's. */
function NoMachine({ name }: { readonly name: string }): JSX.Element {
  const { data, error } = useLive({
    name: `find ${name}`,
    kind: "services",
    load: async (abort) => findInstances(name, abort),
  });
  if ((data ?? error) === undefined) return <Placeholder error={undefined} />;
  const found = (data?.instances ?? []).filter(({ address }) => [address, address.replace(/:\d+$/, "")].includes(name));
  return (
    <EmptyState title={found.length === 0 ? "Machine not found" : "Instances at this address"}>
      {found.map(({ service, id, address, status }) => (
        <p key={`${service} ${id}`}>
          <a href={to("service", { name: service, q: idWord(id) })}>{id}</a> of {service},{" "}
          <span class="code">{address}</span>: {status}
        </p>
      ))}
      <p>
        No node has this name or address. <a href={to("machines")}>Show all machines</a>
      </p>
    </EmptyState>
  );
}

/** Its `server` is the server's name. */
function useMachine(name: string): Live<Machine> {
  const nameOf = useServerNames();
  const live = useLive({ name: `machine ${name}`, kind: "cluster", load: async (signal) => readMachine(name, signal) });
  const { data } = live;
  return { ...live, data: data && { ...data, server: data.server === null ? null : nameOf(data.server) } };
}

function hasLostAgent({ has_agent: hasAgent, state }: Machine): boolean {
  return hasAgent && isUnreachable({ state });
}

interface MachineOptions {
  readonly machine: Machine;
}

function Header({ machine, reload }: MachineOptions & { readonly reload: () => void }): JSX.Element {
  const { name, maintenance, last_instance_of: last } = machine;
  const dialog = useDialog();
  const mayMaintain = mayDo(usePermissions({ resource: "cluster", name: "" }), "admin");
  const isInMaintenance = maintenance !== null;
  return (
    <>
      <div class="head">
        <div>
          <h1 class="with-icon">
            <StatusIcon of={isInMaintenance ? "maintenance" : hasLostAgent(machine) ? "critical" : ""} />
            {name}
          </h1>
          <p class="description">{stateText(machine)}</p>
          {isInMaintenance && last.length > 0 && (
            <p class="description">
              <b class="red">No usable instance:</b> <ServiceLinks names={last} />
            </p>
          )}
        </div>
        {mayMaintain && (
          <div class="actions">
            <button
              type="button"
              hidden={dialog.isOpen}
              onClick={() => dialog.open((onClose) => <MachineMaintenance {...{ machine, reload, onClose }} />)}
            >
              {isInMaintenance ? "End maintenance…" : "Start maintenance…"}
            </button>
          </div>
        )}
      </div>
      {dialog.element}
    </>
  );
}

interface MachineMaintenanceOptions extends MachineOptions {
  readonly reload: () => void;
  readonly onClose: () => void;
}

function MachineMaintenance({ machine, reload, onClose }: MachineMaintenanceOptions): JSX.Element {
  const { name, maintenance, instances, last_instance_of: lastOf, services_filtered: isFiltered } = machine;
  const isInMaintenance = maintenance !== null;
  const write = async (reason: string | undefined): Promise<string> => {
    await setMachineMaintenance(name, reason).finally(reload);
    return `${isInMaintenance ? "Ended" : "Started"} the maintenance of ${name}`;
  };
  const readLastOf = async (cancelled: AbortSignal): Promise<readonly string[]> =>
    (await readMachine(name, cancelled)).last_instance_of;
  const describe = (last: readonly string[]): JSX.Element =>
    isInMaintenance ? (
      <>
        End the maintenance of <b>{name}</b>? Its instances return to service discovery as soon as their checks pass.
      </>
    ) : (
      <>
        Start maintenance of <b>{name}</b>? Its {isFiltered ? "instances" : plural(instances.length, "instance")} will
        be removed from service discovery until you end it.{" "}
        {(last.length > 0 || !isFiltered) && <Impact services={last} />}
        {isFiltered && (
          <b class="block">
            Your token cannot read all services. One that it cannot see may lose its last usable instance.
          </b>
        )}
      </>
    );
  return <MaintenanceDialog {...{ isInMaintenance, lastOf, readLastOf, describe, write, onClose }} />;
}

function Impact({ services }: { readonly services: readonly string[] }): JSX.Element {
  if (services.length === 0) return <>No service loses its last usable instance.</>;
  return (
    <>
      <b class="red block">{plural(services.length, "service")} will have no usable instance:</b>{" "}
      <ServiceLinks names={services} />
    </>
  );
}

function stateText(machine: Machine): string {
  const { maintenance: reason } = machine;
  const maintenance = reason === null ? "" : `In maintenance${reason === "" ? "" : `: ${reason}`}. `;
  return maintenance + agentText(machine);
}

function agentText({ has_agent: hasAgent, state, since, server }: Machine): string {
  const time = since === null ? "" : ` since ${timeOfDay(Date.parse(since))}`;
  if (!hasAgent) return "This node has no client agent.";
  if (state === "here") return `Connected${server === null ? "" : ` to ${server}`}. Reachable${time}.`;
  if (state === "critical")
    return `Unreachable${time}. Its instances are critical, and not returned by service discovery.`;
  if (state === "unknown") return "Its state is unknown while there is no leader.";
  const why = WHY_SILENT[state];
  return `${why ?? "Disconnected"}. Its instances keep their status for now.`;
}

function WhatToDo({ name }: { readonly name: string }): JSX.Element {
  return (
    <section>
      <header>
        <h2>What to do</h2>
      </header>
      <ul class="items">
        <li>
          <b>If the host is down or its agent has stopped</b>
          <p>Start the agent. Its services recover automatically.</p>
          <Command text="systemctl start konsul" />
        </li>
        <li>
          <b>If the host is permanently gone</b>
          <p>Remove it with its instances. By default this happens automatically after a day.</p>
          <Command text={`konsul machine remove ${shellWord(name)}`} />
        </li>
      </ul>
    </section>
  );
}

function propertiesOf({ address, zone, version, server, checks, instances, has_agent: hasAgent }: Machine) {
  const all = [...checks, ...instances.flatMap((one) => one.checks)];
  const failing = all.filter(({ status }) => status !== "passing").length;
  return [
    ["Address", <span class="code">{address}</span>],
    ...(zone === null ? [] : [["Zone", zone] as const]),
    ["Checks", `${all.length}${failing === 0 ? "" : `, ${failing} failing`}`],
    ...(hasAgent
      ? ([
          ["Version", version ?? "unknown"],
          ["Server", server ?? "none"],
        ] as const)
      : []),
  ] as const;
}

function RecentEvents({ machine: { name, events } }: MachineOptions): JSX.Element {
  return (
    <section>
      <header>
        <h2>Status changes</h2>
        <a class="muted link" href={to("history", { every: "1", q: name })}>
          All
        </a>
      </header>
      <StatusChanges events={events.slice(0, 10)} />
    </section>
  );
}
