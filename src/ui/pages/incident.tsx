import type { JSX } from "preact";
import type { EarlierChanges, Incident } from "../api/cluster.ts";
import { ChangeSummary, KeyLink, useRevert } from "../components/key-change.tsx";
import { StatusIcon } from "../components/status-icon.tsx";
import { width } from "../components/virtual-list.ts";
import { to } from "../router.ts";
import { changeTime, duration, Time, timeOfDay } from "../text/times.tsx";

type Change = NonNullable<EarlierChanges>[number];

/** Services that fail for one reason, top down: what they wait for, what was changed right before, and who they are. */
export function IncidentView({ incident }: { readonly incident: Incident }): JSX.Element {
  const { cause, since, down, hurt, all, before } = incident;
  const isBack = cause.status === "passing";
  const isStill = all > down.length + hurt.length;
  return (
    <>
      <section>
        <header>
          <h2>
            {cause.kind === "text" ? "What their checks say" : isBack ? "What they waited for" : "What they wait for"}
          </h2>
        </header>
        <ul class="items">
          <li class="with-icon">
            <StatusIcon of={isBack ? "" : "critical"} />
            <b>
              <CauseName cause={cause} />
              {isBack && " passes"}
            </b>
            <Time of={Date.parse(cause.since ?? since ?? "")} before="since " hasSeconds />
            {cause.output !== "" && !isBack && <pre class="output">{cause.output}</pre>}
          </li>
        </ul>
      </section>
      {before !== undefined && !isBack && <Before changes={before} since={since} />}
      <Affected title="Down" summary="no instance passes" services={down} isBold />
      <Affected
        title={isStill ? "Still hurt" : "Hurt"}
        summary="some instances pass, clients get only those"
        services={hurt}
      />
    </>
  );
}

function CauseName({ cause: { kind, name, service, instance, machine } }: Pick<Incident, "cause">): JSX.Element {
  if (instance !== "") {
    return (
      <>
        <a href={to("service", { name: service })}>{instance}</a> on {machine}
      </>
    );
  }
  if (kind === "address") return <>{machine === "" ? `${name} is not registered here` : `${name} on ${machine}`}</>;
  return <>{kind === "machine" ? `${name} is silent` : name}</>;
}

function Before({
  changes,
  since,
}: {
  readonly changes: readonly Change[];
  readonly since: string | null;
}): JSX.Element {
  return (
    <section>
      <header>
        <h2>Changed right before</h2>
      </header>
      {changes.length === 0 ? (
        <p class="empty-state muted">Nothing was changed in the 30 minutes before.</p>
      ) : (
        <table>
          <thead class="sr-only">
            <tr>
              <th>Time</th>
              <th>Key</th>
              <th>Change</th>
              <th>By</th>
              <th>Actions</th>
            </tr>
          </thead>
          <colgroup>
            <col class="w-5 medium" />
            <col />
            <col class="w-10 medium" />
            <col class="w-6 wide" />
            <col class="w-9" />
          </colgroup>
          <tbody>
            {changes.map((change, place) => (
              <ChangeRow key={change.index} change={change} since={since} isFirst={place === 0} />
            ))}
          </tbody>
        </table>
      )}
    </section>
  );
}

interface ChangeRowOptions {
  readonly change: Change;
  readonly since: string | null;
  readonly isFirst: boolean;
}

/** Columns that are shown. */
const COLUMNS = { wide: 5, medium: 4, narrow: 2 } as const;

function ChangeRow({ change, since, isFirst }: ChangeRowOptions): JSX.Element {
  const { key, time, by_name: by, service } = change;
  const at = changeTime(change, timeOfDay);
  const { button, question } = useRevert(change, { isMain: isFirst && service !== "" });
  const isNear = service !== "" && since !== null;
  return (
    <>
      <tr>
        <td class="muted nowrap medium">{at}</td>
        <td>
          <KeyLink name={key} />
          <span class="narrow-detail">
            <ChangeSummary of={change} />, {at}
            {by !== "" && `, ${by}`}
          </span>
          {isNear && time !== null && (
            <small class="because">
              {duration(Date.parse(since) - Date.parse(time))} before {service} failed
            </small>
          )}
        </td>
        <td class="medium">
          <ChangeSummary of={change} />
        </td>
        <td class="muted wide">{by}</td>
        <td class="right">{button}</td>
      </tr>
      {question !== null && (
        <tr class="attached">
          <td colSpan={COLUMNS[width.value]}>{question}</td>
        </tr>
      )}
    </>
  );
}

interface AffectedOptions {
  readonly title: string;
  readonly summary: string;
  readonly services: Incident["down"];
  readonly isBold?: boolean;
}

function Affected({ title, summary, services, isBold = false }: AffectedOptions): JSX.Element | null {
  if (services.length === 0) return null;
  return (
    <section>
      <header>
        <h2>{title}</h2>
        <span class="muted medium">{summary}</span>
      </header>
      <ul class="directory">
        {services.map(({ name, passing, instances }) => (
          <li key={name}>
            <a href={to("service", { name })} data-row>
              {isBold ? <b>{name}</b> : name}{" "}
              <span class="muted tabular">
                {passing} of {instances}
              </span>
            </a>
          </li>
        ))}
      </ul>
    </section>
  );
}
