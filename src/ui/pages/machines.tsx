import type { JSX } from "preact";
import { plural } from "../../base/quantity-text.ts";
import { isUnreachable, readMachines, stateLabel, type Machine } from "../api/machines.ts";
import { Command } from "../components/copy.tsx";
import { EmptyState, Placeholder } from "../components/empty-state.tsx";
import { FilterBar } from "../components/filter-bar.tsx";
import { StatusIcon } from "../components/status-icon.tsx";
import { VirtualRows } from "../components/virtual-rows.tsx";
import { filterText, query, to, updateQuery } from "../router.ts";
import { useLive } from "../state/live.ts";
import { useServerNames } from "../state/server-names.ts";
import { Time } from "../text/times.tsx";

/** By the value of `status` in the URL. */
const FILTERS: readonly (readonly [value: string, label: string, matches: (machine: Machine) => boolean])[] = [
  ["", "All", () => true],
  ["silent", "Unreachable", isUnreachable],
  ["maintenance", "Maintenance", ({ maintenance }) => maintenance !== null],
];

/** The hosts of client agents with their health, the worst first. */
export function Machines(): JSX.Element {
  const { data, error } = useLive({ name: "machines", kind: "cluster", load: readMachines });
  return (
    <>
      <h1>Machines</h1>
      {data === undefined ? (
        <Placeholder error={error} />
      ) : data.length === 0 ? (
        <EmptyState title="No client agents yet">
          <p>
            A client agent runs health checks and serves discovery and DNS on its host, even while no server is
            reachable. Start one on each host, with the file from konsul init:
          </p>
          <Command text="konsul agent --config client.yaml" />
          <p>Without that file, use --client, --join with the peer addresses of the servers, and --join-token.</p>
        </EmptyState>
      ) : (
        <MachineList machines={data} />
      )}
    </>
  );
}

function MachineList({ machines }: { readonly machines: readonly Machine[] }): JSX.Element {
  const filter = filterText.value.toLowerCase();
  const matches = FILTERS.find(([value]) => value === query.value.get("status"))?.[2];
  const nameOf = useServerNames();
  const found = machines
    .filter(({ name, address, server, services }) =>
      [name, address, server ?? "", nameOf(server ?? ""), ...services].some((text) =>
        text.toLowerCase().includes(filter),
      ),
    )
    .filter((machine) => matches?.(machine) ?? true)
    .map((machine) => ({ ...machine, server: machine.server === null ? null : nameOf(machine.server) }))
    .toSorted((a, b) => ICONS.indexOf(iconOf(a)) - ICONS.indexOf(iconOf(b)));
  return (
    <>
      <FilterBar
        label="Filter machines"
        placeholder="Name, address, service, server"
        options={FILTERS.map(([value, label, is]) => ({ value, label: `${label} ${machines.filter(is).length}` }))}
        summary={filter === "" ? "" : plural(found.length, "machine")}
      />
      {found.length > 0 ? (
        <MachineTable machines={found} />
      ) : (
        <EmptyState title="No matching machines">
          <div class="actions">
            <button type="button" onClick={() => updateQuery({ q: "", status: "" })}>
              Show all machines
            </button>
          </div>
        </EmptyState>
      )}
    </>
  );
}

/** The worst first. */
const ICONS = ["critical", "warning", "maintenance", ""];

function iconOf(machine: Machine): string {
  if (machine.state === "critical") return "critical";
  if (isUnreachable(machine) || machine.critical > 0) return "warning";
  return machine.maintenance === null ? "" : "maintenance";
}

function MachineTable({ machines }: { readonly machines: readonly Machine[] }): JSX.Element {
  const isMixed = new Set(machines.map(({ version }) => version)).size > 1;
  const hasZones = machines.some(({ zone }) => zone !== null);
  return (
    <section>
      <table aria-rowcount={machines.length + 1}>
        <thead>
          <tr>
            <th class="w-12">Machine</th>
            <th class="w-8 medium">Address</th>
            <th class="w-27 medium">Status</th>
            <th>Instances</th>
            {hasZones && <th class="w-5 wide">Zone</th>}
            {isMixed && <th class="w-5 wide">Version</th>}
            <th class="w-8 wide">Server</th>
            <th class="w-5 right medium">Since</th>
          </tr>
        </thead>
        <VirtualRows of={machines} nameOf={({ name }) => name}>
          {(machine, { row, isOneLine }) => {
            const { name, address, zone, version, server, since } = machine;
            return (
              <tr class={isOneLine ? "one-line" : ""} aria-rowindex={row}>
                <th class="with-icon">
                  <StatusIcon of={iconOf(machine)} />
                  <a href={to("machine", { name })} data-row>
                    {name}
                  </a>
                  <span class="narrow-detail">{statusText(machine)}</span>
                </th>
                <td class="code medium">{address}</td>
                <td class={`medium ${machine.state === "critical" ? "red" : ""}`}>{statusText(machine)}</td>
                <td>
                  {instanceCounts(machine).map((part, at, { length }) => (
                    <span key={part} class="name-item">
                      {part}
                      {at < length - 1 && ", "}
                    </span>
                  ))}
                </td>
                {hasZones && <td class="muted wide">{zone ?? ""}</td>}
                {isMixed && <td class="wide">{version ?? ""}</td>}
                <td class="muted wide truncate">{server ?? "none"}</td>
                <td class="right muted medium">{since === null ? "" : <Time of={Date.parse(since)} />}</td>
              </tr>
            );
          }}
        </VirtualRows>
      </table>
    </section>
  );
}

function statusText(machine: Machine): string {
  const { maintenance } = machine;
  const label = stateLabel(machine);
  return maintenance === null ? label : `${label}, in maintenance${maintenance === "" ? "" : `: ${maintenance}`}`;
}

function instanceCounts({
  instances,
  critical,
  warning,
  maintenance,
  last_instance_of: last,
}: Machine): readonly string[] {
  return [
    plural(instances, "instance"),
    ...(critical > 0 ? [`${critical} critical`] : []),
    ...(warning > 0 ? [`${warning} warning`] : []),
    ...(maintenance !== null && last.length > 0 ? [`${plural(last.length, "service")} unavailable`] : []),
  ];
}
