import type { JSX } from "preact";
import type { EarlierChanges, Incident } from "../api/cluster.ts";
import { Delta, KeyLink, usePutBack } from "../components/key-change.tsx";
import { Mark } from "../components/mark.tsx";
import { width } from "../components/window.ts";
import { to } from "../router.ts";
import { changeTime, gap, Time, timeOfDay } from "../text/times.tsx";

type Change = NonNullable<EarlierChanges>[number];

/** Services that fail for one reason, top down: what they wait for, what was changed right before, and who they are. */
export function OneIncident({ incident }: { readonly incident: Incident }): JSX.Element {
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
        <ul class="todo">
          <li class="hung">
            <Mark of={isBack ? "" : "critical"} />
            <b>
              <Culprit cause={cause} />
              {isBack && " passes"}
            </b>
            <Time of={Date.parse(cause.since ?? since ?? "")} before="since " hasSeconds />
            {cause.output !== "" && !isBack && <pre class="output">{cause.output}</pre>}
          </li>
        </ul>
      </section>
      {before !== undefined && !isBack && <Before changes={before} since={since} />}
      <Affected title="Down" told="no instance passes" services={down} isBold />
      <Affected
        title={isStill ? "Still hurt" : "Hurt"}
        told="some instances pass, clients get only those"
        services={hurt}
      />
    </>
  );
}

function Culprit({ cause: { kind, name, service, instance, machine } }: Pick<Incident, "cause">): JSX.Element {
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
        <p class="none soft">Nothing was changed in the 30 minutes before.</p>
      ) : (
        <table>
          <thead class="heard">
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
  const { button, question } = usePutBack(change, { isMain: isFirst && service !== "" });
  const isNear = service !== "" && since !== null;
  return (
    <>
      <tr>
        <td class="soft nowrap medium">{at}</td>
        <td>
          <KeyLink name={key} />
          <span class="below">
            <Delta of={change} />, {at}
            {by !== "" && `, ${by}`}
          </span>
          {isNear && time !== null && (
            <small class="because">
              {gap(Date.parse(since) - Date.parse(time))} before {service} failed
            </small>
          )}
        </td>
        <td class="medium">
          <Delta of={change} />
        </td>
        <td class="soft wide">{by}</td>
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
  readonly told: string;
  readonly services: Incident["down"];
  readonly isBold?: boolean;
}

function Affected({ title, told, services, isBold = false }: AffectedOptions): JSX.Element | null {
  if (services.length === 0) return null;
  return (
    <section>
      <header>
        <h2>{title}</h2>
        <span class="soft medium">{told}</span>
      </header>
      <ul class="directory">
        {services.map(({ name, passing, instances }) => (
          <li key={name}>
            <a href={to("service", { name })} data-row>
              {isBold ? <b>{name}</b> : name}{" "}
              <span class="soft tabular">
                {passing} of {instances}
              </span>
            </a>
          </li>
        ))}
      </ul>
    </section>
  );
}
