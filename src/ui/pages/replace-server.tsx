import type { ComponentChildren, JSX } from "preact";
import { useState } from "preact/hooks";
import { readServers, type Server } from "../api/cluster.ts";
import { Copy } from "../components/copy.tsx";
import { StatusIcon } from "../components/status-icon.tsx";
import { Placeholder } from "../components/empty-state.tsx";
import { query, to } from "../router.ts";
import { useLive } from "../state/live.ts";
import { GroupedNumber } from "../text/numbers.tsx";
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
  const stage = stageOf(server);
  const lastSeen = server.day.findLast(([, , until]) => until !== null)?.[2] ?? undefined;
  if (stage === "voter" && lastSeen === undefined) {
    return (
      <>
        <h1>{id}</h1>
        <p class="description">This server is healthy and needs no replacement.</p>
      </>
    );
  }
  const others = data.servers.filter((one) => one.id !== id);
  return (
    <>
      <h1 class="with-icon">
        <StatusIcon of={stage === "voter" ? "" : "warning"} />
        {stage === "voter" ? `${id} is healthy again` : `Replace ${id}`}
      </h1>
      <p class="description">
        {stage === "voter"
          ? "It has caught up and is a voter."
          : "Run the commands yourself. Each step is marked as done when the cluster reports it."}
      </p>
      <Steps {...{ server, stage, lastSeen, others }} />
    </>
  );
}

interface StepsOptions {
  readonly server: Server;
  readonly stage: Stage;
  /** When the server became unreachable. */
  readonly lastSeen: number | undefined;
  readonly others: readonly Server[];
}

function Steps({ server, stage, lastSeen, others }: StepsOptions): JSX.Element {
  const { id } = server;
  return (
    <ol class="steps">
      <Step state="done" title={`${id} became unreachable`} at={lastSeen}>
        {stage !== "voter" && "Never restart it from its old data directory, or from a copy of it."}
      </Step>
      <Step
        state={stage === "unreachable" ? "now" : "done"}
        title={
          stage === "unreachable" ? "Start an empty server in its place" : "An empty server has replaced the old one"
        }
      >
        {stage === "unreachable" && <HowToStart id={id} version={server.version} others={others} />}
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

interface HowToStartOptions {
  readonly id: string;
  readonly version: string;
  readonly others: readonly Server[];
}

function HowToStart({ id, version, others }: HowToStartOptions): JSX.Element {
  const [host, setHost] = useState("");
  const where = host === "" ? "ADDRESS" : host;
  const command = [
    `konsul agent --node-id ${id} --data-dir /var/lib/konsul`,
    `--host ${where} --raft-bind-addr ${where}:7000`,
    "--join-token-file /etc/konsul/join-token",
    `--join ${others.map(({ address }) => address).join(",")}`,
  ].join(" \\\n  ");
  return (
    <>
      <p>
        The new machine needs Konsul {version} and the file with the join token. It keeps the node ID, so nothing else
        has to change.
      </p>
      <div class="bar">
        <label for="where">Address of the new machine</label>
        <input
          id="where"
          class="code"
          placeholder="10.0.1.23"
          spellcheck={false}
          value={host}
          onInput={(event) => setHost(event.currentTarget.value.trim())}
        />
      </div>
      <pre class="output">{command}</pre>
      <Copy text={command} />
    </>
  );
}
