import type { ComponentChildren, JSX } from "preact";
import { useMemo } from "preact/hooks";
import { plural } from "../../base/quantity-text.ts";
import type { Attention, Incident, Interval } from "../api/cluster.ts";
import { findInstances } from "../api/find-instances.ts";
import { readServices, type Service } from "../api/services.ts";
import { FilterBar } from "../components/filter-bar.tsx";
import { lazy } from "../components/lazy.tsx";
import { MissingServices } from "../components/missing-services.tsx";
import { StatusIcon } from "../components/status-icon.tsx";
import { currentSpan, Timeline, TimelineHeader } from "../components/timeline.tsx";
import { VirtualRows } from "../components/virtual-rows.tsx";
import { filterText, query, to } from "../router.ts";
import { useDebounced } from "../state/debounce.ts";
import { useLive, type Live } from "../state/live.ts";
import { attention } from "../state/poll.ts";
import { causeText } from "../text/causes.ts";
import type { Span } from "../text/timeline-span.ts";
import { Time, when } from "../text/times.tsx";
import { ServiceDirectory } from "./service-directory.tsx";
import { filteredService, serviceFilter, STATE_LABELS, wordsOf } from "./service-filter.ts";

const NoService = lazy(async () => (await import("./no-services.tsx")).NoService, true);
const NoMatch = lazy(async () => (await import("./no-services.tsx")).NoMatch, true);

const STATES = ["down", "hurt", "warning", "maintenance", "passing"] as const;
/** Red is reserved for what is down. */
const ICONS: Readonly<Record<string, string>> = { down: "critical", hurt: "warning", warning: "notice" };

export function Services(): JSX.Element {
  const [filter, status] = [filterText.value, query.value.get("status") ?? ""];
  const words = wordsOf(filter);
  const { data, error } = useLive({ name: "services", kind: "services", load: readServices });
  const search = useServicesWith(words.ofInstance);
  const matching = useMemo(() => data?.filter(serviceFilter(words, search.data)) ?? [], [data, filter, search.data]);
  if (data === undefined) return <Page>{<MissingServices error={error} />}</Page>;
  if (data.length === 0) return <Page>{<NoService />}</Page>;
  const found = status === "" ? matching : matching.filter(({ state }) => state === status);
  const count = (one: string): number => matching.filter((service) => service.state === one).length;
  const options = [
    { value: "", label: `All ${matching.length}` },
    ...STATES.map((one) => ({ value: one, label: `${STATE_LABELS[one] ?? one} ${count(one)}` })),
  ];
  return (
    <Page>
      <FilterBar
        label="Filter services"
        placeholder="Name, ID, address, tag:v2, zone=a"
        options={options}
        summary={filter === "" && status === "" ? "" : plural(found.length, "service")}
      />
      {found.length > 0 && <Found services={found} />}
      {search.error !== undefined && <p class="muted">Only names were searched. {search.error.message}.</p>}
      {found.length === 0 && (search.data ?? search.error) !== undefined && (
        <NoMatch filter={filter} status={status} services={data} />
      )}
    </Page>
  );
}

/** Asks which services have an instance that matches all words. */
function useServicesWith(typed: string): Live<ReadonlySet<string>> {
  const text = useDebounced(typed);
  const live = useLive({
    name: `services with ${text}`,
    kind: "services",
    isCostly: true,
    load: async (abort) => new Set(text === "" ? [] : (await findInstances(text, abort, true)).services),
  });
  return text === typed ? live : { ...live, data: undefined, error: undefined };
}

function Page({ children }: { readonly children: ComponentChildren }): JSX.Element {
  return (
    <>
      <h1>Services</h1>
      {children}
    </>
  );
}

function Found({ services }: { readonly services: readonly Service[] }): JSX.Element {
  const [unhealthy, healthy] = useMemo(
    () => [
      services.filter(({ state }) => state !== "passing").toSorted(worstFirst),
      services.filter(({ state }) => state === "passing"),
    ],
    [services],
  );
  return (
    <>
      {byIncident(unhealthy, attention.value).map((group) => (
        <UnhealthyTable key={group.title} {...group} />
      ))}
      {healthy.length > 0 && (
        <section>
          <header>
            <h2>Healthy</h2>
            <span class="muted tabular">
              {plural(healthy.length, "service")},{" "}
              {plural(
                healthy.reduce((sum, one) => sum + one.instances, 0),
                "instance",
              )}
            </span>
          </header>
          <ServiceDirectory services={healthy} />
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

interface Group {
  readonly title: string;
  readonly services: readonly Service[];
  /** The incident that all of them belong to. */
  readonly outage?: Incident;
}

/** The services that are down come first, whatever their causes. The others are grouped by incident. */
function byIncident(services: readonly Service[], latest: Attention | undefined): readonly Group[] {
  let others = services.filter(({ state }) => state !== "down");
  const groups = (latest?.incidents ?? []).map((outage): Group => {
    const names = new Set(outage.hurt.map(({ name }) => name));
    // A service that also fails for a reason of its own is listed with that reason.
    for (const item of latest?.items ?? [])
      if (item.kind === "service" && item.in_incident === false) names.delete(item.subject.service ?? "");
    const own = others.filter(({ name }) => names.has(name));
    others = others.filter(({ name }) => !names.has(name));
    return { title: `Degraded. ${causeText(outage.cause)}`, services: own, outage };
  });
  return [
    { title: "Down", services: services.filter(({ state }) => state === "down") },
    { title: [...new Set(others.map(({ state }) => STATE_LABELS[state]))].join(", "), services: others },
    ...groups,
  ].filter((group) => group.services.length > 0);
}

function UnhealthyTable({ title, services, outage }: Group): JSX.Element {
  const span = currentSpan(services);
  return (
    <section>
      <header>
        <h2>{title}</h2>
        {outage !== undefined && (
          <a class="muted link nowrap" href={to("")}>
            Details
          </a>
        )}
      </header>
      <table aria-rowcount={services.length + 1}>
        <thead>
          <tr>
            <th class="w-18">Service</th>
            <th class="w-8 medium">Status</th>
            <th class="w-5 right">Passing</th>
            <TimelineHeader class="medium" span={span} />
            <th class="w-5 right medium">Since</th>
            {outage === undefined && <th class="medium why">Reason</th>}
          </tr>
        </thead>
        <VirtualRows of={services} nameOf={nameOf}>
          {(service, position) => (
            <ServiceRow service={service} span={span} hasReason={outage === undefined} {...position} />
          )}
        </VirtualRows>
      </table>
    </section>
  );
}

/** Red is reserved for a service that is down. */
function asDegraded([kind, from, until]: Interval): Interval {
  return [kind === "critical" ? "warning" : kind, from, until];
}

function nameOf({ name }: Service): string {
  return name;
}

interface ServiceRowOptions {
  readonly service: Service;
  readonly span: Span | undefined;
  readonly row: number;
  readonly isOneLine: boolean;
  /** The table has a column for the reason. */
  readonly hasReason: boolean;
}

function ServiceRow({ service, span, row, isOneLine, hasReason }: ServiceRowOptions): JSX.Element {
  const { name, state: status, instances, passing, since, output, day } = service;
  const time = since === null ? undefined : Date.parse(since);
  const label =
    status === "maintenance" && passing === 0 ? "Unavailable, in maintenance" : (STATE_LABELS[status] ?? status);
  const summary = time === undefined ? label : `${label}, ${status === "down" ? "failing " : ""}since ${when(time)}`;
  return (
    <tr class={`pick ${isOneLine ? "one-line" : ""}`} aria-rowindex={row}>
      <th class="with-icon">
        <StatusIcon of={ICONS[status] ?? status} />
        <a href={filteredService(name)} data-row>
          {name}
        </a>
        <span class="narrow-detail">
          {summary}
          {hasReason && output !== "" && `: ${output}`}
        </span>
      </th>
      <td class="medium">{label.split(",")[0]}</td>
      <td class="right">
        {passing} of {instances}
      </td>
      <Timeline
        span={span}
        intervals={status === "hurt" ? day.map(asDegraded) : day}
        summary={summary}
        class="medium"
      />
      <td class="right medium">
        <Time of={time} />
      </td>
      {hasReason && <td class="medium">{output}</td>}
    </tr>
  );
}
