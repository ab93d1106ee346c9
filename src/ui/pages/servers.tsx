import type { JSX } from "preact";
import { sizeText } from "../../base/quantity-text.ts";
import type { Server, Servers } from "../api/cluster.ts";
import { BackupState } from "../components/backup-state.tsx";
import { currentSpan, Timeline, TimelineHeader } from "../components/timeline.tsx";
import { StatusIcon } from "../components/status-icon.tsx";
import { attention, pollError } from "../state/poll.ts";
import { GroupedNumber } from "../text/numbers.tsx";
import type { Span } from "../text/timeline-span.ts";
import { when, duration, Time } from "../text/times.tsx";
import { PropertyList } from "../components/property-list.tsx";
import { serverTime } from "../state/server-time.ts";

const ROLES: Readonly<Record<string, string>> = {
  leader: "leader",
  follower: "follower",
  learner: "learner",
  candidate: "candidate",
  unreachable: "unreachable",
  unknown: "unknown",
};

export function ServerTable({ servers }: { readonly servers: readonly Server[] }): JSX.Element {
  const isMixed = new Set(servers.map(({ version }) => version)).size > 1;
  const hasZones = servers.some(({ zone }) => zone !== null);
  const span = currentSpan(servers);
  const hasDisks = servers.some(({ disk_free_bytes: free }) => free !== null);
  return (
    <section>
      <header>
        <h2>Servers</h2>
        {span !== undefined && servers.length > 1 && (
          <span class="muted medium">{span.name}. Thick: leader. Thin: follower. Gap: unreachable or unknown</span>
        )}
      </header>
      <table>
        <thead>
          <tr>
            <th class="w-9">Server</th>
            <th class="w-8 medium">ID</th>
            {hasZones && <th class="w-4 medium">Zone</th>}
            <th class="w-6 medium">Role</th>
            {isMixed && <th class="w-5 medium">Version</th>}
            <TimelineHeader span={span} />
            <th class="w-5 right">Lag</th>
            {hasDisks && <th class="w-5 right medium">Disk free</th>}
          </tr>
        </thead>
        <tbody>
          {servers.map((server) => (
            <ServerRow key={server.id} server={server} span={span} columns={{ isMixed, hasZones, hasDisks }} />
          ))}
        </tbody>
      </table>
    </section>
  );
}

interface ServerRowOptions {
  readonly server: Server;
  readonly span: Span | undefined;
  readonly columns: { readonly isMixed: boolean; readonly hasZones: boolean; readonly hasDisks: boolean };
}

function ServerRow({ server, span, columns }: ServerRowOptions): JSX.Element {
  const state = pollError.value === undefined ? server.state : "unknown";
  const isGone = state === "unreachable" || state === "unknown";
  const lag = server.lag_entries ?? 0;
  const isBehind = !isGone && server.day.at(-1)?.[0] === "behind";
  const isStalled = !isGone && typeof server.stalled === "string";
  const isCritical = isStalled || state === "unreachable";
  const role = `${ROLES[state] ?? state}${isStalled ? ", stalled" : ""}`;
  return (
    <tr>
      <th class="with-icon" title={`${server.name}, ${server.address}`}>
        <StatusIcon of={isCritical ? "critical" : isGone ? "unknown" : isBehind ? "warning" : ""} />
        <span class="block truncate">{server.name || server.id}</span>
        <span class="narrow-detail truncate">
          {role}, {server.id}
        </span>
      </th>
      <td class="medium muted truncate" title={server.id}>
        {server.id}
      </td>
      {columns.hasZones && <td class="medium">{server.zone ?? "–"}</td>}
      <td class={`medium nowrap ${isCritical ? "red" : state === "leader" ? "" : "muted"}`}>
        {state === "leader" ? <b>{role}</b> : role}
      </td>
      {columns.isMixed && <td class="medium">{server.version}</td>}
      <Timeline span={span} intervals={server.day} summary={summary(server)} />
      <td class="right">
        {isGone || server.lag_entries === null ? (
          "–"
        ) : isBehind ? (
          <b>{<GroupedNumber of={lag} />}</b>
        ) : (
          <span class="muted">{lag < 100 ? 0 : <GroupedNumber of={lag} />}</span>
        )}
      </td>
      {columns.hasDisks && (
        <td class="right medium">{server.disk_free_bytes === null ? "–" : sizeText(server.disk_free_bytes)}</td>
      )}
    </tr>
  );
}

const INTERVALS: Readonly<Record<string, string>> = { leads: "leader", follows: "follower", behind: "lagging" };

function summary({ day }: Server): string {
  const last = day
    .slice(-4)
    .map(
      ([kind, from, until]) =>
        `${INTERVALS[kind] ?? kind} from ${when(from)}${until === null ? " on" : ` to ${when(until)}`}`,
    );
  return last.length === 0 ? "no data yet" : last.join(", ");
}

export function ClusterFacts({ data: { facts, servers } }: { readonly data: Servers }): JSX.Element {
  const { keys, state_bytes: state, state_bytes_max: limit, history_since: since, history_bytes: past } = facts;
  const versions = [...new Set(servers.map(({ version }) => version))];
  const { backup, datacenters = [] } = attention.value ?? {};
  const rows: readonly (readonly [string, JSX.Element | string | undefined])[] = [
    ["Keys", keys === null ? undefined : <GroupedNumber of={keys} />],
    ["State size", state === null ? undefined : `${sizeText(state)}${limit === null ? "" : ` of ${sizeText(limit)}`}`],
    [
      "History",
      since === null || past === null ? "none" : `${duration(serverTime() - Date.parse(since))}, ${sizeText(past)}`,
    ],
    backup === undefined || backup.state === "off"
      ? ["Last backup", facts.last_backup === null ? "none" : <Time of={Date.parse(facts.last_backup)} />]
      : ["Backup", <BackupState key="backup" of={backup} />],
    ["Links", datacenters[0] && datacenters.map((one) => `${one.name}: ${one.state}`).join(", ")],
    ["Version", versions.join(", ")],
  ];
  return (
    <section>
      <header>
        <h2>Cluster</h2>
      </header>
      <PropertyList of={rows.flatMap(([name, value]) => (value === undefined ? [] : [[name, value] as const]))} />
    </section>
  );
}
