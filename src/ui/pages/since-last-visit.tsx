import type { JSX } from "preact";
import { plural } from "../../base/quantity-text.ts";
import { authorOf } from "../api/cluster.ts";
import { readDifferences, readOtherDifferences, presenceText } from "../api/history.ts";
import { readOutages } from "../api/outages.ts";
import { OutageItem, outageKey } from "../components/outages.tsx";
import { to } from "../router.ts";
import { lastVisit } from "../state/last-visit.ts";
import { useLive } from "../state/live.ts";
import { when } from "../text/times.tsx";

const OUTAGES_MAX = 5;
const OTHERS_MAX = 8;

/** What happened since this browser's last visit. Renders nothing if that is unknown, or nothing happened. */
export function SinceLastVisit(): JSX.Element | null {
  const last = lastVisit();
  const since = new Date(last).toISOString();
  const { data } = useLive({
    name: `since ${since}`,
    kind: "slow kv",
    load: async (abort) => {
      if (last === 0) return undefined;
      const span = { since, until: undefined };
      return Promise.all([
        readDifferences({ ...span, prefix: "", from: undefined }, abort),
        readOtherDifferences(span, abort),
        readOutages({ ...span, withChanges: true }, abort),
      ]);
    },
  });
  if (data === undefined) return null;
  const [{ differences: keys, next }, others, failed] = data;
  // Ongoing outages are listed above.
  const outages = failed.incidents.filter(({ to: end }) => end !== null);
  if (keys.length === 0 && others.length === 0 && outages.length === 0) return null;
  const prefixes = Map.groupBy(keys, ({ key }) => key.slice(0, key.indexOf("/") + 1));
  const omitted = outages.slice(OUTAGES_MAX).length + others.slice(OTHERS_MAX).length;
  const authors = [...new Set(keys.map(authorOf).filter((by) => by !== ""))];
  return (
    <section>
      <header>
        <h2>Since your last visit, {when(last)}</h2>
        <a class="muted link" href={to("history", { since })}>
          Compare
        </a>
      </header>
      <ul class="items">
        {outages.slice(0, OUTAGES_MAX).map((outage, position) => (
          <OutageItem key={outageKey(outage)} of={outage} position={position} />
        ))}
        {keys.length > 0 && (
          <li>
            <b>
              <a href={to("history", { since })} data-row>
                {next === undefined ? "" : "More than "}
                {plural(keys.length, "key")} {keys.length === 1 ? "differs" : "differ"}
              </a>
            </b>
            <p>
              {[...prefixes]
                .slice(0, 5)
                .map(([prefix, all]) => `${all.length} ${prefix === "" ? "at the top level" : `under ${prefix}`}`)
                .join(", ")}
              {prefixes.size > 5 && ", and others"}.
              {authors.length > 0 && ` By ${authors.slice(0, 5).join(", ")}${authors.length > 5 ? " and others" : ""}.`}
            </p>
          </li>
        )}
        {others.slice(0, OTHERS_MAX).map(({ of, name, was, now }) => (
          <li key={`${name} ${was}`}>
            <b>{of === "services" ? <a href={to("service", { name })}>{name}</a> : name}</b>
            <p>
              {presenceText(was)} → {presenceText(now)}
            </p>
          </li>
        ))}
        {omitted > 0 && (
          <li>
            <a href={to("history", { since })}>{omitted} more in the history</a>
          </li>
        )}
      </ul>
    </section>
  );
}
