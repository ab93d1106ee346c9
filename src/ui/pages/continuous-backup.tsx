import type { JSX } from "preact";
import type { BackupStatus } from "../api/cluster.ts";
import { BackupState } from "../components/backup-state.tsx";
import { PropertyList } from "../components/property-list.tsx";
import { StatusIcon } from "../components/status-icon.tsx";
import { attention } from "../state/poll.ts";
import { Time } from "../text/times.tsx";

/** The section of the Backups page. */
export function ContinuousBackup(): JSX.Element | null {
  if (attention.value === undefined) return null;
  const { backup, items } = attention.value;
  const problems = items.filter(({ kind }) => kind.startsWith("backup_"));
  return (
    <section>
      <header>
        <h2>Continuous backup</h2>
      </header>
      {backup?.read_only === true ? (
        <p class="muted">
          Nothing is backed up, because <code>backup.read_only</code> is set.
        </p>
      ) : backup === undefined || backup.state === "off" ? (
        <p class="muted">
          Off. With <code>backup.url</code> on all servers, the leader ships every write to S3 or a directory within
          seconds.
        </p>
      ) : (
        <Facts of={backup} />
      )}
      {problems.length > 0 && (
        <ul class="items">
          {problems.map(({ level, title, text }) => (
            <li key={title + text} class="with-icon">
              <StatusIcon of={level} />
              <b>{title}</b>
              <p>{text}</p>
            </li>
          ))}
        </ul>
      )}
    </section>
  );
}

function Facts({ of: status }: { readonly of: BackupStatus }): JSX.Element {
  return (
    <PropertyList
      of={[
        ["State", <BackupState key="state" of={status} />],
        ["Store", status.url ?? "–"],
        ["Last snapshot", time(status.snapshot_at)],
        ["Last read back", time(status.proven_at ?? null)],
        ["Last check for gaps", time(status.checked_at)],
      ]}
    />
  );
}

function time(iso: string | null): JSX.Element | string {
  return iso === null ? "–" : <Time of={Date.parse(iso)} />;
}
