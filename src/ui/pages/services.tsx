import type { JSX } from "preact";
import { useMemo, useRef } from "preact/hooks";
import type { Incident, Interval } from "../api/cluster.ts";
import { readServices, type Service } from "../api/services.ts";
import { Command } from "../components/copy.tsx";
import { Timeline, TimelineHeader } from "../components/timeline.tsx";
import { FilterBar } from "../components/filter-bar.tsx";
import { StatusIcon } from "../components/status-icon.tsx";
import { EmptyState, Placeholder } from "../components/empty-state.tsx";
import { VirtualRows } from "../components/virtual-rows.tsx";
import { query, updateQuery, to } from "../router.ts";
import { useLive } from "../state/live.ts";
import { attention } from "../state/poll.ts";
import { plural } from "../text/numbers.tsx";
import { Time, when } from "../text/times.tsx";
import { Directory } from "./service-directory.tsx";
import { serviceFilter, wordsOf } from "./service-filter.ts";

const STATES = ["down", "hurt", "warning", "maintenance", "passing"] as const;
/** In addresses of earlier releases: down or hurt. */
const OLD = "critical";
/** Red is for what is down. */
const MARKS: Readonly<Record<string, string>> = { down: "critical", hurt: "warning" };

export function Services(): JSX.Element {
  const [filter, status] = [query.value.get("q") ?? "", query.value.get("status") ?? ""];
  const words = wordsOf(filter);
  const { data: read, error } = useLive({
    name: `services ${words.meta.join(" ")}`,
    kind: "services",
    load: async (left) => readServices(words.meta, left),
  });
  // While other metadata is asked for, the list and the focus in the filter stay.
  const last = useRef(read);
  last.current = read ?? last.current;
  const data = last.current;
  const matching = useMemo(() => data?.filter(serviceFilter(words)) ?? [], [data, filter]);
  if (data === undefined) return <Page>{<Placeholder error={error} />}</Page>;
  if (data.length === 0 && words.meta.length === 0) return <Page>{<NoService />}</Page>;
  const found =
    status === ""
      ? matching
      : matching.filter(({ state }) => state === status || (status === OLD && (state === "down" || state === "hurt")));
  const count = (one: string): number => matching.filter((service) => service.state === one).length;
  const options = [
    { value: "", label: `All ${matching.length}` },
    ...STATES.map((one) => ({ value: one, label: `${one[0]?.toUpperCase() ?? ""}${one.slice(1)} ${count(one)}` })),
  ];
  return (
    <Page>
      <FilterBar
        label="Filter services"
        placeholder="Name, tag:v2, zone=a"
        options={options}
        summary={filter === "" && status === "" ? "" : plural(found.length, "service")}
      />
      {found.length === 0 ? <NoMatch filter={filter} status={status} services={data} /> : <Found services={found} />}
    </Page>
  );
}

function Page({ children }: { readonly children: JSX.Element | readonly JSX.Element[] }): JSX.Element {
  return (
    <>
      <h1>Services</h1>
      {children}
    </>
  );
}

function NoService(): JSX.Element {
  return (
    <EmptyState title="No service is registered yet">
      <p>Register the first one from the machine where it runs, or through the API.</p>
      <Command text="konsul service register web --address 10.0.4.20 --port 80" />
    </EmptyState>
  );
}

interface NoMatchOptions {
  readonly filter: string;
  readonly status: string;
  readonly services: readonly Service[];
}

function NoMatch({ filter, status, services }: NoMatchOptions): JSX.Element {
  const tags = useMemo(() => [...new Set(services.flatMap((one) => one.tags))].toSorted().slice(0, 20), [services]);
  const what =
    filter === ""
      ? `No service is ${status}`
      : `No service matches ${filter}${status === "" ? "" : ` and is ${status}`}`;
  return (
    <EmptyState title={what}>
      {filter !== "" && tags.length > 0 && (
        <p>
          Tags in use:{" "}
          {tags.map((tag, place) => (
            <span key={tag}>
              {place > 0 && ", "}
              <a href={to("services", { q: `tag:${tag}` })}>{tag}</a>
            </span>
          ))}
        </p>
      )}
      <div class="actions">
        <button type="button" onClick={() => updateQuery({ q: "", status: "" })}>
          Show all services
        </button>
      </div>
    </EmptyState>
  );
}

function Found({ services }: { readonly services: readonly Service[] }): JSX.Element {
  const [ill, well] = useMemo(
    () => [
      services.filter(({ state }) => state !== "passing").toSorted(worstFirst),
      services.filter(({ state }) => state === "passing"),
    ],
    [services],
  );
  const { outages, others } = byOutage(ill, attention.value?.incidents ?? []);
  return (
    <>
      {outages.map(({ incident, services: own }) => (
        <NotPassing key={incident.cause.name} services={own} outage={incident} />
      ))}
      {others.length > 0 && <NotPassing services={others} />}
      {well.length > 0 && (
        <section>
          <header>
            <h2>Passing</h2>
            <span class="muted tabular">
              {plural(well.length, "service")},{" "}
              {plural(
                well.reduce((sum, one) => sum + one.instances, 0),
                "instance",
              )}
            </span>
          </header>
          <Directory services={well} />
        </section>
      )}
    </>
  );
}

function rank({ state }: Service): number {
  return STATES.findIndex((one) => one === state);
}

function worstFirst(a: Service, b: Service): number {
  return rank(a) - rank(b) || (a.name < b.name ? -1 : 1);
}

interface Outage {
  readonly incident: Incident;
  readonly services: readonly Service[];
}

/** Services that fail for one reason stand together. */
function byOutage(
  services: readonly Service[],
  incidents: readonly Incident[],
): { readonly outages: readonly Outage[]; readonly others: readonly Service[] } {
  let others = services;
  const outages = incidents.flatMap((incident): readonly Outage[] => {
    const names = new Set([...incident.down, ...incident.hurt].map(({ name }) => name));
    const own = others.filter(({ name }) => names.has(name));
    others = others.filter(({ name }) => !names.has(name));
    return own.length === 0 ? [] : [{ incident, services: own }];
  });
  return { outages, others };
}

interface NotPassingOptions {
  readonly services: readonly Service[];
  /** The reason that all of them share. */
  readonly outage?: Incident;
}

function NotPassing({ services, outage }: NotPassingOptions): JSX.Element {
  const hasDays = useMemo(() => services.some(({ day }) => day.length > 0), [services]);
  return (
    <section>
      <header>
        <h2>{outage === undefined ? "Not passing" : headingOf(outage)}</h2>
        {outage !== undefined && (
          <span class="muted">
            {plural(services.length, "service")}
            {outage.since !== null && ` since ${when(Date.parse(outage.since))}`}.{" "}
            <a class="link" href={to("")}>
              Cause and changes
            </a>
          </span>
        )}
      </header>
      <table aria-rowcount={services.length + 1}>
        <thead>
          <tr>
            <th class="w-18">Service</th>
            <th class="w-5 right">Passing</th>
            <TimelineHeader class="medium" isSeen={hasDays} />
            <th class="w-5 right medium">Since</th>
            {outage === undefined && <th class="medium why">Why</th>}
          </tr>
        </thead>
        <VirtualRows of={services} nameOf={nameOf}>
          {(service, place) => <ServiceRow service={service} hasReason={outage === undefined} {...place} />}
        </VirtualRows>
      </table>
    </section>
  );
}

function headingOf({ cause: { kind, name } }: Incident): string {
  if (kind === "address") return `Wait for ${name}`;
  return kind === "machine" ? `Ran on ${name}` : name;
}

/** Red is for the time in which clients got no instance. */
function asHurt([kind, from, until]: Interval): Interval {
  return [kind === "critical" ? "warning" : kind, from, until];
}

function nameOf({ name }: Service): string {
  return name;
}

interface ServiceRowOptions {
  readonly service: Service;
  readonly row: number;
  readonly isOneLine: boolean;
  /** Other services of the table have other reasons. */
  readonly hasReason: boolean;
}

function ServiceRow({ service, row, isOneLine, hasReason }: ServiceRowOptions): JSX.Element {
  const { name, state: status, instances, passing, since, output, day } = service;
  const time = since === null ? undefined : Date.parse(since);
  const summary = time === undefined ? status : `${status} since ${when(time)}`;
  return (
    <tr class={`pick ${isOneLine ? "one-line" : ""}`} aria-rowindex={row}>
      <th class="with-icon">
        <StatusIcon of={MARKS[status] ?? status} />
        <a href={to("service", { name })} data-row>
          {name}
        </a>
        <span class="narrow-detail">
          {summary}
          {hasReason && output !== "" && `: ${output}`}
        </span>
      </th>
      <td class="right">
        {passing} of {instances}
        <span class="sr-only">, {status}</span>
      </td>
      <Timeline intervals={status === "hurt" ? day.map(asHurt) : day} summary={summary} class="medium" />
      <td class="right medium">
        <Time of={time} />
      </td>
      {hasReason && <td class="medium">{output}</td>}
    </tr>
  );
}
