import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { maintainMachine, readMachine, type OneMachine as Machine } from "../api/machines.ts";
import { Problem } from "../api/request.ts";
import { mayDo } from "../api/rights.ts";
import { Command } from "../components/copy.tsx";
import { Facts } from "../components/facts.tsx";
import { InstanceTable, Output, worstFirst } from "../components/instance-table.tsx";
import { MaintenanceQuestion } from "../components/maintenance.tsx";
import { Mark } from "../components/mark.tsx";
import { None, Waiting } from "../components/none.tsx";
import { StatusChanges } from "../components/status-changes.tsx";
import { query, to } from "../router.ts";
import { useLive } from "../state/live.ts";
import { useRights } from "../state/rights.ts";
import { many } from "../text/numbers.tsx";
import { shellWord } from "../../base/shell-word.ts";
import { when } from "../text/times.tsx";

/** What runs on one machine, and what happened there. Its address leads here as well. */
export function OneMachine(): JSX.Element {
  const name = query.value.get("name") ?? "";
  const { data, problem, reload } = useLive({
    name: `machine ${name}`,
    kind: "cluster",
    load: async (signal) => readMachine(name, signal),
  });
  const rights = useRights({ resource: "service", name: "" });
  if (data === undefined || (problem instanceof Problem && problem.status === 404)) {
    const isGone = problem instanceof Problem && problem.status === 404;
    return (
      <>
        <h1>{name}</h1>
        {isGone ? (
          <None title="Nothing is registered there">
            <p>
              It was removed, or never had this name or address. <a href={to("machines")}>Show all machines</a>
            </p>
          </None>
        ) : (
          <Waiting problem={problem} />
        )}
      </>
    );
  }
  const { instances, checks, events } = data;
  // That a machine is silent is said already.
  const failing = isSilent(data) ? [] : checks.filter(({ status, output }) => status !== "passing" && output !== "");
  return (
    <>
      <Head key={data.name} machine={data} reload={reload} />
      <div class="beside">
        <div>
          {isSilent(data) && <WhatToDo name={data.name} />}
          {failing.map((check) => (
            <Output key={check.id} check={check} />
          ))}
          {instances.length === 0 ? (
            <None title="No service is registered there" />
          ) : (
            <InstanceTable
              title={isSilent(data) ? "Ran here" : "Runs here"}
              instances={instances.toSorted(worstFirst)}
              machine={data.name}
              {...{ rights, reload }}
            />
          )}
        </div>
        <div>
          <section>
            <header>
              <h2>Machine</h2>
            </header>
            <Facts of={factsOf(data)} />
          </section>
          {events.length > 0 && <Lately machine={data} />}
        </div>
      </div>
    </>
  );
}

function isSilent({ has_agent: hasAgent, state }: Machine): boolean {
  return hasAgent && ["critical", "held", "absent"].includes(state);
}

interface MachineOptions {
  readonly machine: Machine;
}

function Head({ machine, reload }: MachineOptions & { readonly reload: () => void }): JSX.Element {
  const { name, maintenance, instances } = machine;
  const [isAsked, setAsked] = useState(false);
  const mayMaintain = mayDo(useRights({ resource: "cluster", name: "" }), "admin");
  const isOut = maintenance !== null;
  return (
    <>
      <div class="head">
        <div>
          <h1 class="hung">
            <Mark of={isOut ? "maintenance" : isSilent(machine) ? "critical" : ""} />
            {name}
          </h1>
          <p class="say">{stateText(machine)}</p>
        </div>
        {mayMaintain && (
          <div class="acts">
            <button type="button" hidden={isAsked} onClick={() => setAsked(true)}>
              {isOut ? "End maintenance…" : "Start maintenance…"}
            </button>
          </div>
        )}
      </div>
      {isAsked && (
        <MaintenanceQuestion
          isOut={isOut}
          write={async (reason) => maintainMachine(name, reason).finally(reload)}
          onClose={() => setAsked(false)}
        >
          {isOut ? (
            <>
              End the maintenance of <b>{name}</b>? Clients are sent there again as soon as the checks pass.
            </>
          ) : (
            <>
              Start maintenance of <b>{name}</b>? Clients are not sent to its {many(instances.length, "instance")} until
              you end it.
            </>
          )}
        </MaintenanceQuestion>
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
      <ul class="todo">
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

function Lately({ machine: { name, events } }: MachineOptions): JSX.Element {
  return (
    <section>
      <header>
        <h2>Lately</h2>
        <a class="soft link" href={to("history", { every: "1", q: name })}>
          All
        </a>
      </header>
      <StatusChanges events={events.slice(0, 10)} />
    </section>
  );
}
