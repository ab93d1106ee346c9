import type { JSX } from "preact";
import { readExpiring } from "../api/keys.ts";
import { Command } from "../components/copy.tsx";
import { FoundKeys, KeyListHeader, type KeyFilterOptions } from "../components/key-list.tsx";
import { EmptyState, Placeholder } from "../components/empty-state.tsx";
import { useLive } from "../state/live.ts";


/** Keys that end by themselves, the next one first. */
export function ExpiringKeys({ prefix, searchText }: KeyFilterOptions): JSX.Element {
  const { data, error } = useLive({
    name: `ending ${prefix}`,
    kind: "kv",
    load: async (left) => readExpiring(prefix, left),
  });
  if (data === undefined) return <Placeholder error={error} />;
  const rows = data.rows.filter(({ key }) => key.toLowerCase().includes(searchText.toLowerCase()));
  if (rows.length === 0) {
    return (
      <EmptyState title={data.total === 0 ? "No key here ends by itself" : `No key that ends has “${searchText}” in its name`}>
        <p>A key with a TTL is deleted after that time, unless it is written again.</p>
        <Command text="konsul kv put web/banner hello --ttl 1h" />
      </EmptyState>
    );
  }
  return (
    <>
      <KeyListHeader last="Ends" />
      <FoundKeys rows={rows} prefix={prefix} searchText={searchText} />
      {data.rows.length < data.total && <p class="muted">The first {data.rows.length} are shown.</p>}
    </>
  );
}
