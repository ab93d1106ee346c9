import { Fragment, type JSX } from "preact";
import { plural } from "../../base/quantity-text.ts";
import { to } from "../router.ts";

interface ServiceNamesOptions {
  /** Such as `down`. */
  readonly state: string;
  readonly names: readonly string[];
  /** A longer list is collapsed to its count. */
  readonly expandedMax?: number;
}

/** The services in one state, as links. */
export function ServiceNames({ state, names, expandedMax = 8 }: ServiceNamesOptions): JSX.Element | null {
  if (names.length === 0) return null;
  const label = `${plural(names.length, "service")} ${state}`;
  return names.length > expandedMax ? (
    <details class="names">
      <summary>{label}</summary>
      <ServiceLinks names={names} />
    </details>
  ) : (
    <div class="names">
      {label}: <ServiceLinks names={names} />
    </div>
  );
}

export function ServiceLinks({ names }: { readonly names: readonly string[] }): JSX.Element {
  return (
    <>
      {names.map((name, position) => (
        <Fragment key={name}>
          {position > 0 && " "}
          <span class="name-item">
            <a class="link" href={to("service", { name })}>
              {name}
            </a>
            {position < names.length - 1 && ","}
          </span>
        </Fragment>
      ))}
    </>
  );
}
