import { Fragment, type JSX } from "preact";
import { plural } from "../../base/quantity-text.ts";
import { readServers, type AttentionItem, type Incident, type Server } from "../api/cluster.ts";
import { Command } from "../components/copy.tsx";
import { Placeholder } from "../components/empty-state.tsx";
import { lazy } from "../components/lazy.tsx";
import { ServiceLinks } from "../components/service-names.tsx";
import { StaleResult } from "../components/stale-result.tsx";
import { StatusIcon } from "../components/status-icon.tsx";
import { isHelpShown } from "../keyboard.tsx";
import { to } from "../router.ts";
import { verdict } from "../state/cluster-status.ts";
import { useLive } from "../state/live.ts";
import { mayView } from "../state/permissions.ts";
import { attention, pollError, serviceCounts } from "../state/poll.ts";
import { useServerNames } from "../state/server-names.ts";
import { GroupedNumber } from "../text/numbers.tsx";
import { Time, when } from "../text/times.tsx";
import { ChangesBefore, IncidentItem } from "./incident.tsx";
import { ClusterFacts, ServerTable } from "./servers.tsx";

const Busiest = lazy(async () => (await import("./busiest.tsx")).Busiest, true);

const SinceLastVisit = lazy(async () => (await import("./since-last-visit.tsx")).SinceLastVisit, true);

export function Overview(): JSX.Element {
  const { data, error } = useLive({ name: "servers", kind: "cluster", load: readServers });
  const { level, text } = verdict.value;
  const isDisconnected = pollError.value !== undefined;
  const { incidents = [], items = [] } = isDisconnected ? {} : (attention.value ?? {});
  return (
    <>
      <h1 class={`big with-icon ${level}`}>
        <StatusIcon of={level} />
        <Headline />
      </h1>
      <DownServices items={items} />
      <p class="description lead">{text}</p>
      {isDisconnected && data !== undefined && <OtherServers servers={data.servers} />}
      <div class="with-sidebar">
        <div>
          {incidents.length + items.length > 0 && <Problems incidents={incidents} items={items} />}
          {!isDisconnected && incidents.length + items.length === 0 && <SinceLastVisit />}
          {data !== undefined && <ServerTable servers={data.servers} />}
          {data !== undefined && !isDisconnected && <Busiest />}
          {data === undefined && mayView(["cluster"]) && <Placeholder error={error} />}
        </div>
        <div>
          {data !== undefined && <ClusterFacts data={data} />}
          <Help />
        </div>
      </div>
    </>
  );
}

/** User-chosen names are isolated, whatever their writing direction. */
function Headline(): JSX.Element {
  const { title, names = [] } = verdict.value;
  return (
    <>
      {title.split(", ").map((part, position, { length }) => (
        <Fragment key={part}>
          {position > 0 && " "}
          <span class="part">
            {splitAtNames(part, names).map((text, at) => (at % 2 === 1 ? <bdi key={at}>{text}</bdi> : text))}
            {position < length - 1 && ","}
          </span>
        </Fragment>
      ))}
    </>
  );
}

/** Alternates between other text and names. */
function splitAtNames(text: string, names: readonly string[]): readonly string[] {
  const [name, ...others] = names;
  if (name === undefined) return [text];
  const at = text.indexOf(name);
  if (at === -1) return splitAtNames(text, others);
  return [text.slice(0, at), name, ...splitAtNames(text.slice(at + name.length), others)];
}

const DOWN_NAMED_MAX = 12;

/** Names the services that are down, whatever their causes, unless the headline does. */
function DownServices({ items }: { readonly items: readonly AttentionItem[] }): JSX.Element | null {
  const names = items.flatMap(({ state, subject }) => (state === "down" ? [subject.service ?? ""] : []));
  if (names.length === 0 || (verdict.value.names ?? []).length > 0) return null;
  const more = serviceCounts.value.down - DOWN_NAMED_MAX;
  return (
    <p class="down-services lead">
      <b>Down:</b> <ServiceLinks names={names.slice(0, DOWN_NAMED_MAX)} />
      {more > 0 && (
        <>
          {" and "}
          <a href={to("services", { status: "down" })}>{more} more</a>
        </>
      )}
    </p>
  );
}

/** More degraded services than this are collapsed. */
const DEGRADED_EXPANDED_MAX = 3;

interface ProblemsOptions {
  readonly incidents: readonly Incident[];
  readonly items: readonly AttentionItem[];
}

/** One entry per cause: a quorum at risk, services that are down, the cluster's other problems, degraded services. */
function Problems({ incidents, items }: ProblemsOptions): JSX.Element {
  const separate = items.filter((item) => item.quorum_at_risk !== true && item.in_incident !== true);
  const degraded = separate.filter(({ state }) => state === "hurt" || state === "warning");
  const incidentItems = (isDown: boolean): JSX.Element[] =>
    incidents
      .filter(({ down }) => down.length > 0 === isDown)
      .map((incident) => <IncidentItem key={`${incident.cause.kind} ${incident.cause.name}`} incident={incident} />);
  const isCollapsed = degraded.length > DEGRADED_EXPANDED_MAX;
  return (
    <section>
      <header>
        <h2>Needs attention</h2>
      </header>
      <ul class="items">
        {listItems(items.filter((item) => item.quorum_at_risk === true))}
        {incidentItems(true)}
        {listItems(separate.filter(({ state }) => state === "down"))}
        {listItems(separate.filter((item) => item.state !== "down" && !degraded.includes(item)))}
        {incidentItems(false)}
        {!isCollapsed && listItems(degraded)}
      </ul>
      {isCollapsed && (
        <details class="collapsed-items">
          <summary>{plural(degraded.length, "service")} degraded or with warnings, for separate reasons</summary>
          <ul class="items">{listItems(degraded)}</ul>
        </details>
      )}
    </section>
  );
}

function listItems(items: readonly AttentionItem[]): JSX.Element[] {
  return items.map((item) => <Item key={`${item.kind} ${JSON.stringify(item.subject)}`} item={item} />);
}

/** Red is reserved for what is down. */
const ICONS: Readonly<Record<string, string>> = { down: "critical", hurt: "warning", warning: "notice" };

function Item({ item }: { readonly item: AttentionItem }): JSX.Element {
  const { kind, level, title, text, since, command, subject, state = "", before } = item;
  const { service = "" } = subject;
  return (
    <li class="with-icon">
      <StatusIcon of={kind.endsWith("maintenance") ? "maintenance" : (ICONS[state] ?? level)} />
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
      {since !== null && <Time of={Date.parse(since)} before="since " hasSeconds />}
      <p>
        <StaleResult since={item.stale_since} />
        <ServerText text={text} since={since} />
      </p>
      {before !== undefined && <ChangesBefore of={item} />}
      {command !== null && <Command text={command} />}
      <NextStep item={item} />
    </li>
  );
}

function NextStep({ item: { kind, subject } }: { readonly item: AttentionItem }): JSX.Element | null {
  if (kind === "server_gone") {
    return (
      <p>
        Is the host or its disk permanently lost?{" "}
        <a href={to("replace", { id: subject.server })}>
          Replace <ServerName id={subject.server ?? ""} />
        </a>
      </p>
    );
  }
  const isUnreachable = kind === "machine_silent" || kind === "machines_held";
  if (!isUnreachable && kind !== "machine_maintenance") return null;
  return (
    <p>
      {isUnreachable ? (
        <a href={to("machines", { status: "silent" })}>Show unreachable machines</a>
      ) : (
        <a href={to("machine", { name: subject.machine })}>Show {subject.machine}</a>
      )}
    </p>
  );
}

function ServerName({ id }: { readonly id: string }): JSX.Element {
  return <>{useServerNames()(id)}</>;
}

/** A message of the server, with `{since}` in the selected zone and the digits of long numbers grouped. */
function ServerText({ text, since }: { readonly text: string; readonly since: string | null }): JSX.Element {
  const time = since === null ? "" : when(Date.parse(since));
  return (
    <>
      {text
        .replaceAll("{since}", time)
        .split(/(?<![\w.:-])(\d{5,})(?![\w.:-])/)
        .map((part, position) => (position % 2 === 1 ? <GroupedNumber key={position} of={Number(part)} /> : part))}
    </>
  );
}

function OtherServers({ servers }: { readonly servers: readonly Server[] }): JSX.Element | null {
  const others = servers.filter(({ http_address: address }) => address !== location.host && address !== "");
  if (others.length === 0) return null;
  return (
    <p class="description lead">
      Other servers may still be running:{" "}
      {others.map(({ http_address: address }, position) => (
        <span key={address}>
          {position > 0 && ", "}
          <a href={`${location.protocol}//${address}/ui/`}>{address}</a>
        </span>
      ))}
      . If none responds, check your own network first.
    </p>
  );
}

function Help(): JSX.Element {
  return (
    <section>
      <header>
        <h2>Help</h2>
      </header>
      <div class="help-links">
        <a class="link" href="/swagger">
          HTTP API reference
        </a>
        <button type="button" class="text-button" onClick={() => (isHelpShown.value = true)}>
          Keyboard shortcuts
        </button>
        <span class="muted">
          Command line: <code>konsul --help</code>
        </span>
      </div>
    </section>
  );
}
