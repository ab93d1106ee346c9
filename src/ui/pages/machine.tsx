import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { setMachineMaintenance, readMachine, type MachineDetail as Machine } from "../api/machines.ts";
import { RequestError } from "../api/request.ts";
import { mayDo } from "../api/permissions.ts";
import { Command } from "../components/copy.tsx";
import { PropertyList } from "../components/property-list.tsx";
import { InstanceTable, Output, worstFirst } from "../components/instance-table.tsx";
import { MaintenanceDialog } from "../components/maintenance.tsx";
import { StatusIcon } from "../components/status-icon.tsx";
import { EmptyState, Placeholder } from "../components/empty-state.tsx";
import { StatusChanges } from "../components/status-changes.tsx";
import { query, to } from "../router.ts";
import { useLive } from "../state/live.ts";
import { usePermissions } from "../state/permissions.ts";
import { plural } from "../text/numbers.tsx";
import { shellWord } from "../../base/shell-word.ts";
import { when } from "../text/times.tsx";

/** What runs on one machine, and what happened there. Its address leads here as well. */
export function MachinePage(): JSX.Element {
  const name = query.value.get("name") ?? "";
  const { data, error, reload } = useLive({
    name: `machine ${name}`,
    kind: "cluster",
    load: async (signal) => readMachine(name, signal),
  });
  const permissions = usePermissions({ resource: "service", name: "" });
  if (data === undefined || (error instanceof RequestError && error.status === 404)) {
    const isGone = error instanceof RequestError && error.status === 404;
    return (
      <>
        <h1>{name}</h1>
        {isGone ? (
          <EmptyState title="Nothing is registered there">
            <p>
              It was removed, or never had this name or address. <a href={to("machines")}>Show all machines</a>
            </p>
          </EmptyState>
        ) : (
          <Placeholder error={error} />
        )}
      </>
    );
  }
  const { instances, checks, events } = data;
  // That a machine is silent is said already.
  const failing = isUnreachable(data) ? [] : checks.filter(({ status, output }) => status !== "passing" && output !== "");
  return (
    <>
      <Head key={data.name} machine={data} reload={reload} />
      <div class="with-sidebar">
        <div>
          {isUnreachable(data) && <WhatToDo name={data.name} />}
          {failing.map((check) => (
            <Output key={check.id} check={check} />
          ))}
          {instances.length === 0 ? (
            <EmptyState title="No service is registered there" />
          ) : (
            <InstanceTable
              title={isUnreachable(data) ? "Ran here" : "Runs here"}
              instances={instances.toSorted(worstFirst)}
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
            <PropertyList of={factsOf(data)} />
          </section>
          {events.length > 0 && <RecentEvents machine={data} />}
        </div>
      </div>
    </>
  );
}

function isUnreachable({ has_agent: hasAgent, state }: Machine): boolean {
  return hasAgent && ["critical", "held", "absent"].includes(state);
}

interface MachineOptions {
  readonly machine: Machine;
}

function Head({ machine, reload }: MachineOptions & { readonly reload: () => void }): JSX.Element {
  const { name, maintenance, instances } = machine;
  const [isDialogOpen, setDialog] = useState(false);
  const mayMaintain = mayDo(usePermissions({ resource: "cluster", name: "" }), "admin");
  const isInMaintenance = maintenance !== null;
  return (
    <>
      <div class="head">
        <div>
          <h1 class="with-icon">
            <StatusIcon of={isInMaintenance ? "maintenance" : isUnreachable(machine) ? "critical" : ""} />
            {name}
          </h1>
          <p class="description">{stateText(machine)}</p>
        </div>
        {mayMaintain && (
          <div class="actions">
            <button type="button" hidden={isDialogOpen} onClick={() => setDialog(true)}>
              {isInMaintenance ? "End maintenance…" : "Start maintenance…"}
            </button>
          </div>
        )}
      </div>
      {isDialogOpen && (
        <MaintenanceDialog
          isInMaintenance={isInMaintenance}
          write={async (reason) => setMachineMaintenance(name, reason).finally(reload)}
          onClose={() => setDialog(false)}
        >
          {isInMaintenance ? (
            <>
              End the maintenance of <b>{name}</b>? Clients are sent there again as soon as the checks pass.
            </>
          ) : (
            <>
              Start maintenance of <b>{name}</b>? Clients are not sent to its {plural(instances.length, "instance")} until
              you end it.
            </>
          )}
        </MaintenanceDialog>
      )}
    </>
  );
}

function stateText({ maintenance, has_agent: hasAgent, state, since, server }: Machine): string {
  const time = since === null ? "" : ` since ${when(Date.parse(since))}`;
  if (maintenance !== null)
    return `In maintenance${maintenance === "" ? "" : `: ${maintenance}`}. Clients are not sent here.`;
  if (!hasAgent) return "No agent runs here. The cluster itself looks after its services.";
  if (state === "here") return `Here${time}${server === null ? "" : `, connected with ${server}`}.`;
  if (state === "away") return `Its agent stopped${time}, and should be back in a minute.`;
  if (state === "critical") return `Silent${time}. What ran here counts as critical, and clients are not sent here.`;
  return `Silent${time}. What runs here stays in the lists for now, in case it is only a network.`;
}

function WhatToDo({ name }: { readonly name: string }): JSX.Element {
  return (
    <section>
      <header>
        <h2>What to do</h2>
      </header>
      <ul class="items">
        <li>
          <b>The machine is off, or its agent stopped</b>
          <p>Start it. Its services come back by themselves.</p>
          <Command text="systemctl start konsul" />
        </li>
        <li>
          <b>It is gone for good</b>
          <p>Its services vanish from the lists at once. Otherwise this happens after a day.</p>
          <Command text={`konsul machine remove ${shellWord(name)}`} />
        </li>
      </ul>
    </section>
  );
}

function factsOf({ address, zone, version, server, checks, instances, has_agent: hasAgent }: Machine) {
  const all = [...checks, ...instances.flatMap((one) => one.checks)];
  const failing = all.filter(({ status }) => status !== "passing").length;
  return [
    ["Address", <span class="code">{address}</span>],
    ...(zone === null ? [] : [["Zone", zone] as const]),
    ["Checks", `${all.length}${failing === 0 ? "" : `, ${failing} ${failing === 1 ? "fails" : "fail"}`}`],
    ...(hasAgent
      ? ([
          ["Release", version ?? "unknown"],
          ["Server", server ?? "none"],
        ] as const)
      : []),
  ] as const;
}

function RecentEvents({ machine: { name, events } }: MachineOptions): JSX.Element {
  return (
    <section>
      <header>
        <h2>RecentEvents</h2>
        <a class="muted link" href={to("history", { every: "1", q: name })}>
          All
        </a>
      </header>
      <StatusChanges events={events.slice(0, 10)} />
    </section>
  );
}
