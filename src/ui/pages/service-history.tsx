import type { JSX } from "preact";
import { changedKeys } from "../../base/changed-keys.ts";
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
    isCostly: true,
    load: async (abort) => readOutages({ since: "24h", until: undefined, service, withChanges: true }, abort),
  });
  const { data: recent } = useLive({
    name: `service changes ${service}`,
    kind: "kv",
    load: async (abort) => readServiceChanges(service, abort),
  });
  const shown = outages?.incidents.slice(0, OUTAGES_MAX) ?? [];
  const count = outages?.incidents.length ?? 0;
  const listed = new Set(
    shown.flatMap(({ before = [], during = [] }) => [...before, ...during]).map(({ index, key }) => `${index} ${key}`),
  );
  // A key keeps all of its changes: with only some of them, its row would offer a wrong undo.
  const { changes = [], is_complete: isComplete = true } = recent ?? {};
  const unlisted = new Set(
    changedKeys(changes).flatMap(({ last: { index, key } }) => (listed.has(`${index} ${key}`) ? [] : [key])),
  );
  const others = changes.filter(({ key }) => unlisted.has(key));
  return (
    <>
      {shown.length > 0 && (
        <section>
          <header>
            <h2>Outages</h2>
            <span class="muted">Last 24 hours{shown.length < count && `: the latest ${shown.length} of ${count}`}</span>
          </header>
          <ul class="items">
            {shown.map((outage, position) => (
              <OutageItem key={outageKey(outage)} of={outage} position={position} />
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
          <RecentChanges
            title={`Keys of ${service} and its team`}
            changes={others}
            since={null}
            isTruncated={!isComplete}
          />
        </section>
      )}
    </>
  );
}
