import type { JSX } from "preact";
import { sizeText } from "../../base/quantity-text.ts";
import { readBusiest } from "../api/usage.ts";
import { useLive } from "../state/live.ts";
import { GroupedNumber } from "../text/numbers.tsx";

/** The first rows of `konsul top`. */
export function Busiest(): JSX.Element | null {
  const { data } = useLive({ name: "busiest", kind: "cluster", load: readBusiest });
  if (data === undefined || data.applications.length === 0) return null;
  const missing = data.missing.map(({ server }) => server).join(", ");
  return (
    <section>
      <header>
        <h2>Busiest applications</h2>
        <span class="muted medium">
          {missing === "" ? "Added and rejected: last 24 hours" : `Without the requests of ${missing}`}
        </span>
      </header>
      <table>
        <thead>
          <tr>
            <th>Application</th>
            <th class="w-8 medium">From</th>
            <th class="w-6 right">Requests/s</th>
            <th class="w-6 right medium">Written/s</th>
            <th class="w-5 right">Added</th>
            <th class="w-5 right medium">Watches</th>
            <th class="w-5 right medium">Rejected</th>
          </tr>
        </thead>
        <tbody>
          {data.applications.map((row) => (
            <tr key={`${row.name} ${row.host}`}>
              <th title={row.name}>
                <bdi>{row.name}</bdi>
              </th>
              <td class="medium">{row.host}</td>
              <td class="right">{row.requests_per_second.toFixed(row.requests_per_second < 10 ? 1 : 0)}</td>
              <td class="right medium">{sizeText(row.written_bytes_per_second)}</td>
              <td class="right">{sizeText(Math.max(0, row.added_bytes))}</td>
              <td class="right medium">
                <GroupedNumber of={row.watches} />
              </td>
              <td class="right medium">
                <GroupedNumber of={row.rejected} />
              </td>
            </tr>
          ))}
        </tbody>
      </table>
    </section>
  );
}
