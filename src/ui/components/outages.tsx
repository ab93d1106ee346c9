import type { JSX } from "preact";
import type { OutageGroup } from "../api/outages.ts";
import { to as addressOf } from "../router.ts";
import { plural } from "../text/numbers.tsx";
import { duration, Time } from "../text/times.tsx";
import { StatusIcon } from "./status-icon.tsx";

/** So many services are named. More are counted. */
const NAMED_MAX = 3;

/** Failures with one cause are one item: who was down, for how long, and why. */
export function OutageItem({ of: { cause, output, from, to, down, hurt } }: { readonly of: OutageGroup }): JSX.Element {
  const isOver = to !== Infinity;
  const what = cause.kind === "machine" ? `${cause.name} was silent` : output;
  const isNamed = cause.kind !== "address" || output.includes(cause.name);
  return (
    <li class="with-icon">
      <StatusIcon of={down.length > 0 ? "critical" : "warning"} />
      <b>
        {down.length > 0 && <Who names={down} are={isOver ? ["was down", "were down"] : ["is down", "are down"]} />}
        {down.length > 0 && hurt.length > 0 && ", "}
        {hurt.length > 0 && <Who names={hurt} are={isOver ? ["was hurt", "were hurt"] : ["is hurt", "are hurt"]} />}
      </b>
      <span class="muted">
        {Number.isFinite(from) ? <Time of={from} before={isOver ? "" : "since "} /> : "since before the oldest change"}
        {isOver && Number.isFinite(from) && `, for ${duration(to - from)}`}
        {isOver && !Number.isFinite(from) && <Time of={to} before=" until " />}
      </span>
      {(what !== "" || !isNamed) && (
        <p>
          {!isNamed && `Waited for ${cause.name}. `}
          {what}
        </p>
      )}
    </li>
  );
}

interface WhoOptions {
  readonly names: readonly string[];
  readonly are: readonly [one: string, plural: string];
}

function Who({ names, are: [is, are] }: WhoOptions): JSX.Element {
  if (names.length > NAMED_MAX) return <>{`${plural(names.length, "service")} ${are}`}</>;
  return (
    <>
      {names.map((name, place) => (
        <span key={name}>
          {place > 0 && (place === names.length - 1 ? " and " : ", ")}
          <a href={addressOf("service", { name })} data-row>
            {name}
          </a>
        </span>
      ))}{" "}
      {names.length === 1 ? is : are}
    </>
  );
}
