import type { JSX } from "preact";
import type { ServiceDetail } from "../api/services.ts";
import { Time } from "../text/times.tsx";
import { StatusIcon } from "./status-icon.tsx";

/** Status changes of instances, with the first line of the check output. */
export function StatusChanges({ events }: Pick<ServiceDetail, "events">): JSX.Element {
  return (
    <ul class="items">
      {events.map(({ time, instance, to: status, output }) => (
        <li key={`${time} ${instance}`} class="with-icon">
          <StatusIcon of={status} />
          <span>
            <b>{instance}</b> {status}
          </span>
          <Time of={Date.parse(time)} />
          {output !== "" && <p>{output.split("\n")[0]}</p>}
        </li>
      ))}
    </ul>
  );
}
