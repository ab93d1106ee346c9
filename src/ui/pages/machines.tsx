import type { JSX } from "preact";
import { readMachines, type Machine } from "../api/machines.ts";
import { Command } from "../components/copy.tsx";
import { FilterBar } from "../components/filter-bar.tsx";
import { StatusIcon } from "../components/status-icon.tsx";
import { EmptyState, Placeholder } from "../components/empty-state.tsx";
import { VirtualRows } from "../components/virtual-rows.tsx";
import { query, updateQuery, to } from "../router.ts";
import { useLive } from "../state/live.ts";
import { plural } from "../text/numbers.tsx";
import { Time } from "../text/times.tsx";

/** States of machines from which no sign of life comes. */
const UNREACHABLE = new Set(["critical", "held", "absent"]);

function isUnreachable({ state }: Machine): boolean {
  return UNREACHABLE.has(state);
}

function markOf(machine: Machine): string {
  if (machine.state === "critical") return "critical";
  return isUnreachable(machine) ? "warning" : machine.maintenance === null ? "" : "maintenance";
}

/** What runs where, and who is silent. */
export function Machines(): JSX.Element {
  const { data, error } = useLive({ name: "machines", kind: "cluster", load: readMachines });
  const [filter, state] = [(query.value.get("q") ?? "").toLowerCase(), query.value.get("status") ?? ""];
  if (data === undefined) {
    return (
      <>
        <h1>Machines</h1>
        <Placeholder error={error} />
      </>
    );
  }
  if (data.length === 0) {
    return (
      <>
        <h1>Machines</h1>
        <EmptyState title="No machine has an agent yet">
          <p>
            An agent answers for services and DNS on its own machine, also while no server is reached. Start it on each
            machine:
          </p>
          <Command text={`konsul agent --client --join ${location.hostname}:7000`} />
        </EmptyState>
      </>
    );
  }
  const common = runEverywhere(data);
  const found = data
    .filter(({ name, address, server, services }) =>
      [name, address, server ?? "", ...services].some((text) => text.toLowerCase().includes(filter)),
    )
    .filter((one) => state === "" || isUnreachable(one));
  const [silent, here] = [found.filter(isUnreachable), found.filter((one) => !isUnreachable(one))];
  return (
    <>
      <h1>Machines</h1>
      {common.length > 0 && <p class="description">All run {common.join(" and ")}.</p>}
      <FilterBar
        label="Filter machines"
        placeholder="Name, address, service, server"
        options={[
          { value: "", label: `All ${data.length}` },
          { value: "silent", label: `Silent ${data.filter(isUnreachable).length}` },
        ]}
        summary={filter === "" ? "" : plural(found.length, "machine")}
      />
      {found.length === 0 && (
        <EmptyState title="No machine is like this">
          <div class="actions">
            <button type="button" onClick={() => updateQuery({ q: "", status: "" })}>
              Show all machines
            </button>
          </div>
        </EmptyState>
      )}
      {silent.length > 0 && <MachineTable title="Silent" machines={silent} common={common} />}
      {here.length > 0 && <MachineTable title="Here" machines={here} common={common} />}
    </>
  );
}

/** Services of which each machine has an instance: said once, not in each row. */
function runEverywhere(machines: readonly Machine[]): readonly string[] {
  const [first, ...others] = machines;
  return others.length === 0
    ? []
    : (first?.services ?? []).filter((one) => others.every((m) => m.services.includes(one)));
}

interface MachineTableOptions {
  readonly title: string;
  readonly machines: readonly Machine[];
  readonly common: readonly string[];
}

function MachineTable({ title, machines, common }: MachineTableOptions): JSX.Element {
  const isMixed = new Set(machines.map(({ version }) => version)).size > 1;
  return (
    <section>
      <header>
        <h2>{title}</h2>
        <span class="muted">{plural(machines.length, "machine")}</span>
      </header>
      <table aria-rowcount={machines.length + 1}>
        <thead>
          <tr>
            <th class="w-12">Machine</th>
            <th class="w-8 medium">Address</th>
            <th>Runs</th>
            <th class="w-5 wide">Zone</th>
            {isMixed && <th class="w-5 wide">Release</th>}
            <th class="w-6 medium">Server</th>
            <th class="w-5 right medium">Since</th>
          </tr>
        </thead>
        <VirtualRows of={machines} nameOf={({ name }) => name}>
          {(machine, { row, isOneLine }) => {
            const { name, address, state, services, zone, version, server, since } = machine;
            const own = services.filter((one) => !common.includes(one));
            return (
              <tr class={isOneLine ? "one-line" : ""} aria-rowindex={row}>
                <th class="with-icon">
                  <StatusIcon of={markOf(machine)} />
                  <a href={to("machine", { name })} data-row>
                    {name}
                  </a>
                  <span class="sr-only">, {state}</span>
                  <span class="narrow-detail code">{address}</span>
                </th>
                <td class="code medium">{address}</td>
                <td>
                  {own.length === 0 && <span class="muted">nothing else</span>}
                  {own.map((service, place) => (
                    <span key={service}>
                      {place > 0 && ", "}
                      <a href={to("service", { name: service })}>{service}</a>
                    </span>
                  ))}
                </td>
                <td class="muted wide">{zone ?? ""}</td>
                {isMixed && <td class="wide">{version ?? ""}</td>}
                <td class="muted medium">{server ?? "none"}</td>
                <td class="right muted medium">{since === null ? "" : <Time of={Date.parse(since)} />}</td>
              </tr>
            );
          }}
        </VirtualRows>
      </table>
    </section>
  );
}
