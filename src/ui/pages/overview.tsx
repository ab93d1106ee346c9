import { Fragment, type JSX } from "preact";
import { readServers, type AttentionItem, type KeyChange, type Server } from "../api/cluster.ts";
import { Command } from "../components/copy.tsx";
import { ChangeSummary, KeyLink, useRevert } from "../components/key-change.tsx";
import { lazy } from "../components/lazy.tsx";
import { StatusIcon } from "../components/status-icon.tsx";
import { Placeholder } from "../components/empty-state.tsx";
import { to } from "../router.ts";
import { useLive } from "../state/live.ts";
import { mayView } from "../state/permissions.ts";
import { attention, unreachableSince } from "../state/poll.ts";
import { verdict } from "../state/cluster-status.ts";
import { duration, Time, when } from "../text/times.tsx";
import { ClusterFacts, ServerTable } from "./servers.tsx";
import { IncidentView } from "./incident.tsx";
import { GroupedNumber } from "../text/numbers.tsx";

const SinceLastVisit = lazy(async () => (await import("./since-last-visit.tsx")).SinceLastVisit, true);

export function Overview(): JSX.Element {
  const { data, error } = useLive({ name: "servers", kind: "cluster", load: readServers });
  const { level, text } = verdict.value;
  const isLost = unreachableSince.value !== 0;
  const incidents = isLost ? [] : (attention.value?.incidents ?? []);
  const grouped = new Set(incidents.flatMap(({ down, hurt }) => [...down, ...hurt]).map(({ name }) => name));
  const items = isLost ? [] : (attention.value?.items ?? []).filter(({ subject }) => !grouped.has(subject.service));
  return (
    <>
      <h1 class={`big with-icon ${level}`}>
        <StatusIcon of={level} />
        <Sentence />
      </h1>
      <p class="description lead">{text}</p>
      {isLost && data !== undefined && <OtherServers servers={data.servers} />}
      <div class="with-sidebar">
        <div>
          {incidents.map((incident) => (
            <IncidentView key={`${incident.cause.kind} ${incident.cause.name}`} incident={incident} />
          ))}
          {items.length > 0 && (
            <section>
              <header>
                <h2>Needs attention</h2>
              </header>
              <ul class="items">
                {items.map((item) => (
                  <Item key={`${item.kind} ${item.subject.server}${item.subject.service}`} item={item} />
                ))}
              </ul>
            </section>
          )}
          {!isLost && incidents.length + items.length === 0 && <SinceLastVisit />}
          {data !== undefined && <ServerTable servers={data.servers} />}
          {data === undefined && mayView(["cluster"]) && <Placeholder error={error} />}
        </div>
        {data !== undefined && <ClusterFacts data={data} />}
      </div>
    </>
  );
}

/** The first sentence. Names of users stand apart, whichever way they are written. */
function Sentence(): JSX.Element {
  const { title, names } = verdict.value;
  return (
    <>
      {title.split(", ").map((part, place, { length }) => (
        <Fragment key={part}>
          {place > 0 && " "}
          <span class="part">
            {partsOf(part, names).map((text, at) => (at % 2 === 1 ? <bdi key={at}>{text}</bdi> : text))}
            {place < length - 1 && ","}
          </span>
        </Fragment>
      ))}
    </>
  );
}

/** The text between names, and the names. */
function partsOf(text: string, names: readonly string[]): readonly string[] {
  const [name, ...others] = names;
  if (name === undefined) return [text];
  const at = text.indexOf(name);
  if (at === -1) return partsOf(text, others);
  return [text.slice(0, at), name, ...partsOf(text.slice(at + name.length), others)];
}

/** Red is for what is down. */
const MARKS: Readonly<Record<string, string>> = { down: "critical", hurt: "warning" };

function Item({ item }: { readonly item: AttentionItem }): JSX.Element {
  const { kind, level, title, text, since, ends, command, subject, state, before } = item;
  const time = ends ?? since;
  const { service } = subject;
  const own = before?.find((change) => change.service !== "");
  return (
    <li class="with-icon">
      <StatusIcon of={MARKS[state] ?? level} />
      <b>
        <span class="sr-only">{level}: </span>
        {service !== "" && title.startsWith(service) ? (
          <>
            <a href={to("service", { name: service })} data-row>
              {service}
            </a>
            {title.slice(service.length)}
          </>
        ) : (
          <ServerText text={title} since={since} />
        )}
      </b>
      {time !== null && <Time of={Date.parse(time)} before={ends === null ? "since " : "on "} />}
      <p>
        <ServerText text={text} since={since} />
        {before?.length === 0 && " Nothing was changed in the 30 minutes before."}
      </p>
      {own !== undefined && since !== null && <ChangedBefore change={own} since={since} />}
      {command !== null && <Command text={command} />}
      {(kind === "machine_silent" || kind === "machines_held") && (
        <p>
          <a href={to("machines", { status: "silent" })}>What ran there, and what to do</a>
        </p>
      )}
      {kind === "server_gone" && (
        <p>
          Is the machine or its disk gone for good?{" "}
          <a href={to("replace", { id: subject.server })}>Replace {subject.server}</a>
        </p>
      )}
    </li>
  );
}

function ChangedBefore({ change, since }: { readonly change: KeyChange; readonly since: string }): JSX.Element {
  const { button, question } = useRevert(change);
  return (
    <div>
      {change.time === null ? "Some time" : duration(Date.parse(since) - Date.parse(change.time))} before,{" "}
      {change.by_name === "" ? "somebody" : change.by_name} changed <KeyLink name={change.key} /> <ChangeSummary of={change} />{" "}
      {button}
      {question}
    </div>
  );
}

function OtherServers({ servers }: { readonly servers: readonly Server[] }): JSX.Element | null {
  const others = servers.filter(({ http_address: address }) => address !== location.host && address !== "");
  if (others.length === 0) return null;
  return (
    <p class="description lead">
      The others may go on. Open one of them:{" "}
      {others.map(({ http_address: address }, place) => (
        <span key={address}>
          {place > 0 && ", "}
          <a href={`${location.protocol}//${address}/ui/`}>{address}</a>
        </span>
      ))}
      . If none answers, look at your own network first.
    </p>
  );
}

/** A sentence of the server: `{since}` becomes the time in the reader's zone, and long numbers get groups of three. */
export function ServerText({ text, since }: { readonly text: string; readonly since: string | null }): JSX.Element {
  const time = since === null ? "" : when(Date.parse(since));
  return (
    <>
      {text
        .replaceAll("{since}", time)
        .split(/(?<![\w.:-])(\d{5,})(?![\w.:-])/)
        .map((part, place) => (place % 2 === 1 ? <GroupedNumber key={place} of={Number(part)} /> : part))}
    </>
  );
}
