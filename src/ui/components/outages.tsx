import type { JSX } from "preact";
import type { Outage, ServerOutage } from "../api/outages.ts";
import { useServerNames } from "../state/server-names.ts";
import { causeText } from "../text/causes.ts";
import { duration, Time } from "../text/times.tsx";
import { RecentChanges } from "./recent-changes.tsx";
import { ServiceNames } from "./service-names.tsx";
import { StaleResult } from "./stale-result.tsx";
import { StatusIcon } from "./status-icon.tsx";

export function outageKey({ cause, from, down, hurt }: Outage): string {
  return `${cause.kind} ${cause.name} ${from ?? ""} ${down[0] ?? hurt[0] ?? ""}`;
}

/** So many of a list's newest outages are open. */
const OPEN_COUNT = 3;

/**
 * One outage as a list item: its cause, its time, the affected services, and the changes of keys around it. An older
 * one that has ended is a line that unfolds. `position` counts the list's outages from 0, newest first.
 */
export function OutageItem({ of: outage, position }: { readonly of: Outage; readonly position: number }): JSX.Element {
  const { cause, output, from, to, down, hurt, unavailable, all, before = [], during = [] } = outage;
  const recovered = all - down.length - hurt.length - unavailable.length;
  const isOwnCheck = cause.kind === "text" && all === 1;
  const isTruncated = outage.changes_truncated;
  const heading = (
    <>
      <b>
        {isOwnCheck
          ? `A check of ${down[0] ?? hurt[0] ?? ""} ${to === null ? "fails" : "failed"}`
          : causeText(cause, to !== null)}
      </b>
      <Period from={from} to={to} />
    </>
  );
  const body = (
    <>
      {(cause.kind === "address" || isOwnCheck) && output !== "" && (
        <p>
          <StaleResult since={outage.stale_since} />
          {output}
        </p>
      )}
      {cause.kind.endsWith("maintenance") && output !== "" && <p>Reason: {output}</p>}
      <ServiceNames state="down" names={down} />
      <ServiceNames state="unavailable" names={unavailable} />
      <ServiceNames state="degraded" names={hurt} expandedMax={3} />
      {recovered > 0 && <p>{recovered} more no longer affected.</p>}
      <RecentChanges title="Changes before the outage" changes={before} since={from} isTruncated={isTruncated} />
      <RecentChanges
        title="Changes during the outage"
        changes={during}
        // Only the first list links to all changes since that time.
        since={before.length === 0 ? from : null}
        isTruncated={isTruncated}
        isDuring
      />
    </>
  );
  return (
    <li class="with-icon">
      <StatusIcon of={down.length > 0 ? "critical" : hurt.length > 0 ? "warning" : "maintenance"} />
      {to === null || position < OPEN_COUNT ? (
        [heading, body]
      ) : (
        <details class="folded">
          <summary>{heading}</summary>
          {body}
        </details>
      )}
    </li>
  );
}

export function ServerOutageItem({ of: { server, from, to } }: { readonly of: ServerOutage }): JSX.Element {
  const nameOf = useServerNames();
  return (
    <li class="with-icon">
      <StatusIcon of={to === null ? "critical" : "warning"} />
      <b>
        Server {nameOf(server)} {to === null ? "is" : "was"} unreachable
      </b>
      <Period from={from} to={to} />
    </li>
  );
}

export function NoLeaderItem({ of }: { readonly of: Pick<Outage, "from" | "to"> }): JSX.Element {
  return (
    <li class="with-icon">
      <StatusIcon of="critical" />
      <b>The cluster {of.to === null ? "has no leader, and rejects" : "had no leader, and rejected"} writes</b>
      <Period {...of} />
    </li>
  );
}

export function GapItem({ of }: { readonly of: Pick<Outage, "from" | "to"> }): JSX.Element {
  return (
    <li class="with-icon">
      <StatusIcon of="unknown" />
      <b>Nothing is known about this time</b>
      <Period {...of} />
      <p>Nothing was written, and the cluster was down or had no leader at its end.</p>
    </li>
  );
}

function Period({ from, to }: Pick<Outage, "from" | "to">): JSX.Element {
  const start = from === null ? "an unknown time" : <Time of={Date.parse(from)} hasSeconds />;
  return (
    <span class="muted period">
      {to === null ? (
        <>ongoing since {start}</>
      ) : from === null ? (
        <Time of={Date.parse(to)} before="until " hasSeconds />
      ) : (
        <>
          {start}, for {duration(Date.parse(to) - Date.parse(from))}
        </>
      )}
    </span>
  );
}
