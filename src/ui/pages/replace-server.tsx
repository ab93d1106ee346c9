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

/** How far the replacement of a server is, as the cluster shows it. */
type Stage = "silent" | "learns" | "votes";

function stageOf({ state, voter }: Server): Stage {
  if (state === "unreachable") return "silent";
  return voter ? "votes" : "learns";
}

/** What to do for a server that is gone for good. The page runs nothing: each step ticks when the cluster shows it. */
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
        <h1>No server is called {id}</h1>
        <p class="description">
          <a href={to("")}>Go to the overview</a>
        </p>
      </>
    );
  }
  const stage = stageOf(server);
  const lastSeen = server.day.findLast(([, , until]) => until !== null)?.[2] ?? undefined;
  if (stage === "votes" && lastSeen === undefined) {
    return (
      <>
        <h1>{id}</h1>
        <p class="description">It keeps up with the others, and needs no replacement.</p>
      </>
    );
  }
  const others = data.servers.filter((one) => one.id !== id);
  return (
    <>
      <h1 class="with-icon">
        <StatusIcon of={stage === "votes" ? "" : "warning"} />
        {stage === "votes" ? `${id} works again` : `Replace ${id}`}
      </h1>
      <p class="description">
        {stage === "votes"
          ? "All its data is there, and it votes."
          : "You run the commands. Each step ticks as soon as the cluster shows it."}
      </p>
      <Steps {...{ server, stage, lastSeen, others }} />
    </>
  );
}

interface StepsOptions {
  readonly server: Server;
  readonly stage: Stage;
  /** When the server was heard last before it fell silent. */
  readonly lastSeen: number | undefined;
  readonly others: readonly Server[];
}

function Steps({ server, stage, lastSeen, others }: StepsOptions): JSX.Element {
  const { id } = server;
  return (
    <ol class="steps">
      <Step state="done" title={`${id} fell silent`} at={lastSeen}>
        {stage !== "votes" && "Never start its old disk again, not even a copy of it."}
      </Step>
      <Step
        state={stage === "silent" ? "now" : "done"}
        title={
          stage === "silent"
            ? "Start an empty server in its place"
            : "An empty server started in its place, and the old one left"
        }
      >
        {stage === "silent" && <HowToStart id={id} version={server.version} others={others} />}
      </Step>
      <Step
        state={stage === "silent" ? "later" : stage === "learns" ? "now" : "done"}
        title={stage === "votes" ? "It got all data" : "It gets all data"}
      >
        {stage === "learns" && (
          <>
            <GroupedNumber of={server.lag_entries ?? 0} /> entries are missing. Restart no other server until then.
          </>
        )}
      </Step>
      <Step state={stage === "votes" ? "done" : "later"} title="It votes, and one more server may fail again" />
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

/** One field completes the command. */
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
        The new machine needs Konsul {version} and the file with the join token. The name stays, so nothing else has to
        change.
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
