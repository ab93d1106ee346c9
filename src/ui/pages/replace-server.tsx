import type { ComponentChildren, JSX } from "preact";
import { nameSuffix } from "../../base/server-names.ts";
import { readServers, type Server } from "../api/cluster.ts";
import { Copy } from "../components/copy.tsx";
import { StatusIcon } from "../components/status-icon.tsx";
import { Placeholder } from "../components/empty-state.tsx";
import { query, to } from "../router.ts";
import { useLive } from "../state/live.ts";
import { GroupedNumber } from "../text/numbers.tsx";
import { INSPECT, RECOVER, replacementOf, START_EMPTY } from "../text/server-commands.ts";
import { Time } from "../text/times.tsx";

/** The progress of a server's replacement. */
type Stage = "unreachable" | "learner" | "voter";

function stageOf({ state, voter }: Server): Stage {
  if (state === "unreachable") return "unreachable";
  return voter ? "voter" : "learner";
}

/**
 * A guide to replacing a permanently lost server. The UI runs nothing: it marks each step as done when the cluster
 * shows it.
 */
export function ReplaceServer(): JSX.Element {
  const id = query.value.get("id") ?? "";
  const { data, error } = useLive({ name: "servers", kind: "cluster", load: readServers });
  if (data === undefined) {
    return (
      <>
        <h1>Replace {id}</h1>
        <Placeholder error={error} />
      </>
    );
  }
  const server = data.servers.find((one) => one.id === id);
  if (server === undefined) {
    return (
      <>
        <h1>Server {id} not found</h1>
        <p class="description">
          <a href={to("")}>Go to the overview</a>
        </p>
      </>
    );
  }
  const voters = data.servers.filter(({ voter }) => voter);
  if (voters.filter(({ state }) => state !== "unreachable").length * 2 <= voters.length) return <WithoutQuorum />;
  const label = nameSuffix(data.servers, id) === "" ? id : `${server.name} (${id})`;
  const stage = stageOf(server);
  const lastSeen = server.day.findLast(([, , until]) => until !== null)?.[2] ?? undefined;
  if (stage === "voter" && lastSeen === undefined) {
    return (
      <>
        <h1>{label}</h1>
        <p class="description">This server is healthy and needs no replacement.</p>
      </>
    );
  }
  return (
    <>
      <h1 class="with-icon">
        <StatusIcon of={stage === "voter" ? "" : "warning"} />
        {stage === "voter" ? `${label} is healthy again` : `Replace ${label}`}
      </h1>
      <p class="description">
        {stage === "voter"
          ? "It has caught up and is a voter."
          : "Run the commands yourself. Each step is marked as done when the cluster reports it."}
      </p>
      <Steps {...{ server, stage, lastSeen }} />
    </>
  );
}

interface StepsOptions {
  readonly server: Server;
  readonly stage: Stage;
  /** When the server became unreachable. */
  readonly lastSeen: number | undefined;
}

function Steps({ server, stage, lastSeen }: StepsOptions): JSX.Element {
  return (
    <ol class="steps">
      <Step state="done" title={`${server.name || server.id} became unreachable`} at={lastSeen}>
        {stage !== "voter" &&
          "If its disk is intact, restart it instead. Never start it from a copy of its data directory, or from the old one once it has been replaced."}
      </Step>
      <Step
        state={stage === "unreachable" ? "now" : "done"}
        title={stage === "unreachable" ? "Start an empty server in its place" : "It is reachable again"}
      >
        {stage === "unreachable" && <HowToStart server={server} />}
      </Step>
      <Step
        state={stage === "unreachable" ? "later" : stage === "learner" ? "now" : "done"}
        title={stage === "voter" ? "It has caught up" : "It catches up with the leader"}
      >
        {stage === "learner" && (
          <>
            <GroupedNumber of={server.lag_entries ?? 0} /> entries of replication lag. Do not restart another server
            until it has caught up.
          </>
        )}
      </Step>
      <Step
        state={stage === "voter" ? "done" : "later"}
        title="It becomes a voter, which restores the failure tolerance"
      />
    </ol>
  );
}

interface StepOptions {
  readonly state: "done" | "now" | "later";
  readonly title: string;
  readonly at?: number | undefined;
  readonly children?: ComponentChildren;
}

function Step({ state, title, at, children }: StepOptions): JSX.Element {
  return (
    <li class={state} {...(state === "now" ? { "aria-current": "step" } : {})}>
      <h2>
        {title}
        {state === "done" && <span class="sr-only">, done</span>}
      </h2>
      {at !== undefined && <Time of={at} />}
      <div>{children}</div>
    </li>
  );
}

function HowToStart({ server: { id, version } }: { readonly server: Server }): JSX.Element {
  return (
    <>
      <p>
        The host needs Konsul {version}, and the configuration of the lost server in /etc/konsul/konsul.yaml: with
        konsul init, that is server.yaml. Run this there as root. The server keeps its node ID.
      </p>
      <Commands text={replacementOf(id)} />
    </>
  );
}

/** An empty server cannot join without a leader, and the old data directories may be all that is left. */
function WithoutQuorum(): JSX.Element {
  return (
    <>
      <h1 class="with-icon">
        <StatusIcon of="critical" />
        No server can be replaced without a quorum
      </h1>
      <p class="description">
        This is one server's view: if the others have a leader, repair the network. Otherwise restart them with their
        existing data directories: nothing is lost then. Recover only if a majority is permanently lost, because writes
        that only those servers had are lost with them.
      </p>
      <ol class="steps">
        <Step state="now" title="Stop and inspect every remaining server">
          <p>Make sure that the lost servers cannot start again. Run all commands as root.</p>
          <Commands text={INSPECT} />
        </Step>
        <Step state="later" title="Recover on one server">
          <p>Choose the one with the highest epoch, then the highest last_term, then the highest last_index.</p>
          <Commands text={RECOVER} />
        </Step>
        <Step state="later" title="Start all other servers with empty data directories">
          <Commands text={START_EMPTY} />
        </Step>
      </ol>
    </>
  );
}

function Commands({ text }: { readonly text: string }): JSX.Element {
  return (
    <>
      <pre class="output">{text}</pre>
      <Copy text={text} />
    </>
  );
}
