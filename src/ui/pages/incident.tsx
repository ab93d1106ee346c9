import type { JSX } from "preact";
import type { Incident } from "../api/cluster.ts";
import { lazy } from "../components/lazy.tsx";
import { ServiceNames } from "../components/service-names.tsx";
import { StatusIcon } from "../components/status-icon.tsx";
import { to } from "../router.ts";
import { mayView } from "../state/permissions.ts";
import { causeText } from "../text/causes.ts";
import { Time } from "../text/times.tsx";

export const ChangesBefore = lazy(async () => (await import("../components/changes-before.tsx")).ChangesBefore, true);

/** Services that fail for one cause, as a list item: the cause, the affected services, and the changes before it. */
export function IncidentItem({ incident }: { readonly incident: Incident }): JSX.Element {
  const { cause, since, down, hurt, all, before = [] } = incident;
  const recovered = all - down.length - hurt.length;
  return (
    <li class="with-icon">
      <StatusIcon of={down.length > 0 ? "critical" : "warning"} />
      <b>{causeText(cause)}</b>
      {since !== null && <Time of={Date.parse(since)} before="since " hasSeconds />}
      {cause.kind === "address" && <Dependency cause={cause} />}
      <ServiceNames state="down" names={down.map(({ name }) => name)} expandedMax={20} />
      <ServiceNames state="degraded" names={hurt.map(({ name }) => name)} expandedMax={3} />
      {recovered > 0 && <p>{recovered} more no longer affected.</p>}
      {cause.kind === "machine" && mayView(["cluster"]) && (
        <p>
          <a href={to("machine", { name: cause.name })} data-row>
            Instances on {cause.name}, and what to do
          </a>
        </p>
      )}
      {(cause.kind !== "machine" || before.length > 0) && <ChangesBefore of={incident} />}
    </li>
  );
}

/** What is registered at the address that the failing checks name. */
function Dependency({ cause }: Pick<Incident, "cause">): JSX.Element {
  const { service, instance = "", machine = "", status, output = "" } = cause;
  if (instance === "")
    return (
      <p>{machine === "" ? "No instance is registered at this address." : `The address is on node ${machine}.`}</p>
    );
  return (
    <>
      <p>
        {status === "passing" ? "The instance at this address, " : "Probable cause: "}
        <a href={to("service", { name: service })} data-row>
          {instance}
        </a>{" "}
        on {machine}
        {status === "passing" ? ", passes its checks." : ` is ${status === "critical" ? "" : "in "}${status}.`}
      </p>
      {output !== "" && <pre class="output">{output}</pre>}
    </>
  );
}
