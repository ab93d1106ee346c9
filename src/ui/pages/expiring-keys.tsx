import type { JSX } from "preact";
import { readExpiring } from "../api/keys.ts";
import { Command } from "../components/copy.tsx";
import { FoundKeys, KeyListHeader, type KeyFilterOptions } from "../components/key-list.tsx";
import { EmptyState, Placeholder } from "../components/empty-state.tsx";
import { useLive } from "../state/live.ts";

/** Keys with a TTL, the next to expire first. */
export function ExpiringKeys({ prefix, searchText }: KeyFilterOptions): JSX.Element {
  const { data, error } = useLive({
    name: `ending ${prefix}`,
    kind: "kv",
    load: async (abort) => readExpiring(prefix, abort),
  });
  if (data === undefined) return <Placeholder error={error} />;
  const rows = data.rows.filter(({ key }) => key.toLowerCase().includes(searchText.toLowerCase()));
  if (rows.length === 0) {
    return (
      <EmptyState title={data.total === 0 ? "No expiring keys" : `No expiring key matches “${searchText}”`}>
        {data.rows.length < data.total && (
          <p>
            Only the first {data.rows.length} of {data.total} were searched.
          </p>
        )}
        <p>A key with a TTL is deleted after that time, unless it is written again.</p>
        <Command text="konsul kv put web/banner hello --ttl 1h" />
      </EmptyState>
    );
  }
  return (
    <>
      <KeyListHeader listed={rows} last="Expires" />
      <FoundKeys rows={rows} prefix={prefix} searchText={searchText} />
      {data.rows.length < data.total && (
        <p class="muted">
          Only the first {data.rows.length} of {data.total} are {searchText === "" ? "shown" : "searched"}.
        </p>
      )}
    </>
  );
}
