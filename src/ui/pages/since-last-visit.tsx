import type { JSX } from "preact";
import { readDifferences, readOtherDifferences } from "../api/history.ts";
import { groupOutages, readOutages } from "../api/outages.ts";
import { OutageItem } from "../components/outages.tsx";
import { to } from "../router.ts";
import { lastVisit } from "../state/last-visit.ts";
import { useLive } from "../state/live.ts";
import { plural } from "../text/numbers.tsx";
import { when } from "../text/times.tsx";

/** What happened since this browser's last visit. Nothing is shown if that is unknown, or nothing did. */
export function SinceLastVisit(): JSX.Element | null {
  const last = lastVisit();
  const since = new Date(last).toISOString();
  const { data } = useLive({
    name: `since ${since}`,
    kind: "slow kv",
    load: async (left) => {
      if (last === 0) return undefined;
      const span = { since, until: undefined };
      return Promise.all([
        readDifferences({ ...span, prefix: "", from: undefined }, left),
        readOtherDifferences(span, left),
        readOutages(span, left),
      ]);
    },
  });
  if (data === undefined) return null;
  const [{ differences: keys, next }, others, failed] = data;
  // What still fails stands above.
  const outages = groupOutages(failed.outages).filter(({ to: end }) => end !== Infinity);
  if (keys.length === 0 && others.length === 0 && outages.length === 0) return null;
  const folders = Map.groupBy(keys, ({ key }) => key.slice(0, key.indexOf("/") + 1));
  const people = [...new Set(keys.flatMap(({ by_name: by }) => (by === "" ? [] : [by])))];
  return (
    <section>
      <header>
        <h2>Since you last looked, {when(last)}</h2>
        <a class="muted link" href={to("history", { since })}>
          Compare
        </a>
      </header>
      <ul class="items">
        {outages.slice(0, 5).map((group) => (
          <OutageItem key={`${group.cause.name} ${group.from}`} of={group} />
        ))}
        {keys.length > 0 && (
          <li>
            <b>
              <a href={to("history", { since })} data-row>
                {next === "" ? "" : "More than "}
                {plural(keys.length, "key")} {keys.length === 1 ? "differs" : "differ"}
              </a>
            </b>
            <p>
              {[...folders]
                .slice(0, 5)
                .map(([folder, all]) => `${all.length} ${folder === "" ? "outside of folders" : `in ${folder}`}`)
                .join(", ")}
              .{people.length > 0 && ` By ${people.slice(0, 5).join(", ")}.`}
            </p>
          </li>
        )}
        {others.slice(0, 8).map(({ of, name, was, now }) => (
          <li key={`${name} ${was}`}>
            <b>{of === "services" ? <a href={to("service", { name })}>{name}</a> : name}</b>
            <p>
              {was} → {now}
            </p>
          </li>
        ))}
      </ul>
    </section>
  );
}
