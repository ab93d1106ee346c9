import type { JSX } from "preact";
import { useMemo } from "preact/hooks";
import type { Service } from "../api/services.ts";
import { Command } from "../components/copy.tsx";
import { EmptyState } from "../components/empty-state.tsx";
import { to, updateQuery } from "../router.ts";
import { omittedOf } from "../state/permissions.ts";
import { STATE_LABELS } from "./service-filter.ts";

export function NoService(): JSX.Element {
  if (omittedOf(["service"]).length > 0) return <EmptyState title="No services that your token can read" />;
  return (
    <EmptyState title="No services yet">
      <p>Register one on the host where it runs, or through the API.</p>
      <Command text="konsul service register web --address 10.0.4.20 --port 80" />
    </EmptyState>
  );
}

interface NoMatchOptions {
  readonly filter: string;
  readonly status: string;
  readonly services: readonly Service[];
}

export function NoMatch({ filter, status, services }: NoMatchOptions): JSX.Element {
  const tags = useMemo(() => [...new Set(services.flatMap((one) => one.tags))].toSorted().slice(0, 20), [services]);
  const what = `No service matches ${[filter, STATE_LABELS[status] ?? status].filter(Boolean).join(" and ")}`;
  return (
    <EmptyState title={what}>
      {filter !== "" && tags.length > 0 && (
        <p>
          Tags in use:{" "}
          {tags.map((tag, position) => (
            <span key={tag}>
              {position > 0 && ", "}
              <a href={to("services", { q: `tag:${tag}` })}>{tag}</a>
            </span>
          ))}
        </p>
      )}
      <div class="actions">
        <button type="button" onClick={() => updateQuery({ q: "", status: "" })}>
          Show all services
        </button>
      </div>
    </EmptyState>
  );
}
