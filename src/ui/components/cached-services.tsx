import type { ComponentChildren, JSX } from "preact";
import type * as Api from "../../client/api-types.ts";
import { requestJson } from "../api/request.ts";
import { to } from "../router.ts";
import { useLive } from "../state/live.ts";
import { Placeholder } from "./empty-state.tsx";
import { StatusIcon } from "./status-icon.tsx";
import { VirtualRows } from "./virtual-rows.tsx";

interface Row {
  readonly name: string;
  readonly heading: ComponentChildren;
  readonly address?: string;
  readonly status: string;
}

/** The services in a client agent's cache, or with `name` the instances of one. */
export function CachedServices({ name }: { readonly name: string | undefined }): JSX.Element {
  const { data: rows, error } = useLive({
    name: `cached services ${name ?? ""}`,
    kind: "services",
    load: async (abort) => (name === undefined ? serviceRows(abort) : instanceRows(name, abort)),
  });
  if (rows === undefined) return <Placeholder error={error} />;
  return (
    <section>
      <p class="description">
        No server can be reached. This is the agent's local cache, which its API and DNS serve too. It may be outdated.
      </p>
      <table aria-rowcount={rows.length + 1}>
        <thead>
          <tr>
            <th>{name === undefined ? "Service" : "Instance"}</th>
            {name !== undefined && <th class="medium">Address</th>}
            <th class="w-10 right">Last known status</th>
          </tr>
        </thead>
        <VirtualRows of={rows} nameOf={(one) => one.name}>
          {({ heading, address, status }, { row, isOneLine }) => (
            <tr class={isOneLine ? "one-line" : ""} aria-rowindex={row}>
              <th class="with-icon">
                <StatusIcon of={status === "warning" ? "notice" : status} />
                {heading}
                <span class="narrow-detail code">{address}</span>
              </th>
              {name !== undefined && <td class="code medium">{address}</td>}
              <td class="right">{status}</td>
            </tr>
          )}
        </VirtualRows>
      </table>
    </section>
  );
}

async function serviceRows(signal: AbortSignal): Promise<readonly Row[]> {
  const { services } = await requestJson<Api.ServiceList>("/services/?readable", { signal });
  return services.map(({ name, passing, instances }) => ({
    name,
    heading: (
      <a href={to("service", { name })} data-row>
        {name}
      </a>
    ),
    status: `${passing} of ${instances} passing`,
  }));
}

async function instanceRows(service: string, signal: AbortSignal): Promise<readonly Row[]> {
  const { instances } = await requestJson<Api.Service>(`/services/${encodeURIComponent(service)}`, { signal });
  return instances.map(({ id, address, port, status }) => ({
    name: id,
    heading: id,
    address: port === 0 ? address : `${address}:${port}`,
    status,
  }));
}
