import type { JSX } from "preact";
import { useRef } from "preact/hooks";
import type { Service } from "../api/services.ts";
import { useRowKeys, useVisibleRange, width } from "../components/virtual-list.ts";
import { filteredService } from "./service-filter.ts";

/** Longer lists are laid out in rows, of which only the visible ones are rendered. */
const NAMES_DOWN_MAX = 300;

/** Service names in columns, for healthy services. */
export function ServiceDirectory({ services }: { readonly services: readonly Service[] }): JSX.Element {
  if (services.length > NAMES_DOWN_MAX) return <WideDirectory services={services} />;
  return (
    <ul class="directory">
      {services.map((service) => (
        <li key={service.name}>
          <Name service={service} />
        </li>
      ))}
    </ul>
  );
}

function Name({ service: { name, instances } }: { readonly service: Service }): JSX.Element {
  return (
    <a href={filteredService(name)} title={name} data-row>
      {name} <span class="muted tabular">{instances}</span>
    </a>
  );
}

const COLUMNS = { wide: 4, medium: 3, narrow: 1 } as const;

function WideDirectory({ services }: { readonly services: readonly Service[] }): JSX.Element {
  const list = useRef<HTMLUListElement>(null);
  const columns = COLUMNS[width.value];
  const rows = Math.ceil(services.length / columns);
  const { first, end, height } = useVisibleRange(list, rows, width.value === "narrow" ? 2.5 : 1.5, 4);
  const shown = services.slice(first * columns, end * columns);
  const keys = useRowKeys(
    list,
    shown.map(({ name }) => name),
  );
  return (
    <ul ref={list} class="directory across" style={{ height: `${rows * height}px`, paddingTop: `${first * height}px` }}>
      {shown.map((service, position) => (
        <li key={keys[position]}>
          <Name service={service} />
        </li>
      ))}
    </ul>
  );
}
