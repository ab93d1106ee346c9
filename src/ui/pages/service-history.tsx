import type { JSX } from "preact";
import { readOutages, readServiceChanges } from "../api/outages.ts";
import { OutageItem, outageKey } from "../components/outages.tsx";
import { RecentChanges } from "../components/recent-changes.tsx";
import { useLive } from "../state/live.ts";

const OUTAGES_MAX = 10;

/** The last day of a service: its outages with the changes around them, and the other changes of its keys. */
export function ServiceHistory({ service }: { readonly service: string }): JSX.Element {
  const { data: outages } = useLive({
    name: `service outages ${service}`,
    kind: "services kv",
    load: async (abort) => readOutages({ since: "24h", until: undefined, service, withChanges: true }, abort),
  });
  const { data: changes = [] } = useLive({
    name: `service changes ${service}`,
    kind: "kv",
    load: async (abort) => readServiceChanges(service, abort),
  });
  const shown = outages?.incidents.slice(0, OUTAGES_MAX) ?? [];
  const listed = new Set(
    shown.flatMap(({ before = [], during = [] }) => [...before, ...during]).map(({ index, key }) => `${index} ${key}`),
  );
  const others = changes.filter(({ index, key }) => !listed.has(`${index} ${key}`));
  return (
    <>
      {shown.length > 0 && (
        <section>
          <header>
            <h2>Outages</h2>
            <span class="muted">Last 24 hours</span>
          </header>
          <ul class="items">
            {shown.map((outage) => (
              <OutageItem key={outageKey(outage)} of={outage} />
            ))}
          </ul>
        </section>
      )}
      {others.length > 0 && (
        <section>
          <header>
            <h2>{listed.size > 0 ? "Other recent changes" : "Recent changes"}</h2>
            <span class="muted">Last 24 hours</span>
          </header>
          <RecentChanges title={`Keys of ${service} and its team`} changes={others} since={null} />
        </section>
      )}
    </>
  );
}
