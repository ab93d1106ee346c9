import type { JSX } from "preact";
import type { Instance } from "../api/services.ts";
import { to } from "../router.ts";
import { Output } from "./check-output.tsx";
import { PropertyList } from "./property-list.tsx";
import { Secret } from "./secret.tsx";
import { StaleResult } from "./stale-result.tsx";

/** An opened instance: its metadata, and all of its checks. */
export function InstanceDetails({ of: instance }: { readonly of: Instance }): JSX.Element {
  const { id, machine = "", checks } = instance;
  const meta = Object.entries(instance.meta);
  return (
    <div class="instance-details" role="group" aria-label={`Details of ${id}`}>
      <div>
        <h3>Metadata</h3>
        {meta.length === 0 ? (
          <p class="muted">None</p>
        ) : (
          <PropertyList
            of={meta.map(([name, value]) => [
              name,
              <Secret key={name} name={name} texts={[value]}>
                {value}
              </Secret>,
            ])}
          />
        )}
        {machine !== "" && (
          <p class="muted">
            On machine <a href={to("machine", { name: machine })}>{machine}</a>
          </p>
        )}
      </div>
      <div>
        <h3>Checks</h3>
        {checks.length === 0 && <p class="muted">None</p>}
        {checks.map((check) => (
          <div key={check.id}>
            <p>
              <b>{check.name}</b>: {check.status}
              {(check.http ?? check.tcp) !== undefined && (
                <span class="muted">
                  .{" "}
                  <Secret name="" texts={[check.http]}>
                    {check.http ?? check.tcp}
                  </Secret>
                  , every {check.interval}
                </span>
              )}
            </p>
            {!check.name.endsWith("serfHealth") && <StaleResult since={instance.node_unreachable_since} />}
            {check.output !== "" && <Output check={check} />}
          </div>
        ))}
      </div>
    </div>
  );
}
