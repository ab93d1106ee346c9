import type { JSX } from "preact";
import { plural } from "../../base/quantity-text.ts";
import { mayDo, type Permissions } from "../api/permissions.ts";
import { destroySession, readSessions, type Session } from "../api/sessions.ts";
import { Command } from "../components/copy.tsx";
import { FilterBar } from "../components/filter-bar.tsx";
import { IndexTime } from "../components/index-time.tsx";
import { EmptyState, Placeholder } from "../components/empty-state.tsx";
import { ConfirmDialog } from "../components/confirm-dialog.tsx";
import { ReadOnly } from "../components/read-only.tsx";
import { useDialog } from "../components/use-dialog.tsx";
import { VirtualRows } from "../components/virtual-rows.tsx";
import { width } from "../components/virtual-list.ts";
import { filterText, updateQuery, to } from "../router.ts";
import { useLive } from "../state/live.ts";
import { omittedOf, usePermissions } from "../state/permissions.ts";
import { Path } from "../components/key-change.tsx";
import type { KeyFilterOptions } from "../components/key-list.tsx";

const SESSION_PERMISSIONS = { resource: "session", name: "" } as const;
/** Acquiring or releasing a lock changes its key, and not its session. */
const SESSIONS = { name: "sessions", kind: "sessions kv", load: readSessions };

export function Sessions(): JSX.Element {
  const { data, error, reload } = useLive(SESSIONS);
  const permissions = usePermissions(SESSION_PERMISSIONS);
  const filter = filterText.value.toLowerCase();
  const found = (data ?? []).filter((one) =>
    [one.id, one.name, one.node ?? "", ...one.keys].some((part) => part.toLowerCase().includes(filter)),
  );
  return (
    <>
      <div class="head">
        <div>
          <h1>Sessions</h1>
          {data !== undefined && data.length > 0 && (
            <p class="description">A session holds locks until its owner destroys it or stops renewing it.</p>
          )}
        </div>
        {permissions !== undefined && !mayDo(permissions, "write") && (
          <div class="actions">
            <ReadOnly of={SESSION_PERMISSIONS} />
          </div>
        )}
      </div>
      {data === undefined ? (
        <Placeholder error={error} />
      ) : data.length === 0 ? (
        <EmptyState title="No sessions">
          <p>A session holds locks for as long as its owner renews it.</p>
          <Command text="konsul lock cron/backup -- ./backup.sh" />
        </EmptyState>
      ) : (
        <>
          <FilterBar
            label="Filter sessions"
            placeholder="Name, machine, key or ID"
            summary={filter === "" ? "" : plural(found.length, "session")}
          />
          {found.length === 0 ? (
            <NoMatch filter={filter} />
          ) : (
            <SessionTable sessions={found} permissions={permissions} reload={reload} />
          )}
        </>
      )}
    </>
  );
}

/** The locks under a prefix, each with its holder. */
export function Locks({ prefix, searchText }: KeyFilterOptions): JSX.Element {
  const { data, error, reload } = useLive(SESSIONS);
  const permissions = usePermissions(SESSION_PERMISSIONS);
  if (data === undefined) return <Placeholder error={error} />;
  const isWanted = (text: string): boolean => text.toLowerCase().includes(searchText.toLowerCase());
  // A session keeps its locks under other prefixes in the list: destroying it releases them too.
  const found = data.filter(({ id, name, node = "", keys }) =>
    keys.some((key) => key.startsWith(prefix) && [id, name, node, key].some(isWanted)),
  );
  return (
    <>
      {found.length === 0 ? (
        <EmptyState title={searchText === "" ? "No locked keys" : `No lock matches “${searchText}”`}>
          <p>A lock is held until its holder releases it or its session expires.</p>
          <Command text="konsul lock cron/backup -- ./backup.sh" />
        </EmptyState>
      ) : (
        <SessionTable sessions={found} permissions={permissions} reload={reload} />
      )}
      <p class="bar">
        <a href={to("sessions")}>All sessions</a>
      </p>
    </>
  );
}

function NoMatch({ filter }: { readonly filter: string }): JSX.Element {
  return (
    <EmptyState title={`No session matches “${filter}”`}>
      <p>It may have expired.</p>
      <div class="actions">
        <button type="button" onClick={() => updateQuery({ q: "" })}>
          Show all sessions
        </button>
      </div>
    </EmptyState>
  );
}

interface SessionTableOptions {
  readonly sessions: readonly Session[];
  readonly permissions: Permissions | undefined;
  readonly reload: () => void;
}

function SessionTable({ sessions, permissions, reload }: SessionTableOptions): JSX.Element {
  return (
    <section>
      <table aria-rowcount={sessions.length + 1}>
        <thead>
          <tr>
            <th class="w-18">Session</th>
            <th class="w-8 medium">ID</th>
            <th>Locks</th>
            <th class="w-5 right medium">Created</th>
            <th class="w-5 right medium">TTL</th>
            <th class="w-5">
              <span class="sr-only">Actions</span>
            </th>
          </tr>
        </thead>
        <VirtualRows of={sessions} nameOf={({ id }) => id}>
          {(session, position) => (
            <SessionRow session={session} {...position} mayDestroy={mayDo(permissions, "write")} reload={reload} />
          )}
        </VirtualRows>
      </table>
    </section>
  );
}

interface SessionRowOptions {
  readonly row: number;
  readonly isOneLine: boolean;
  readonly session: Session;
  readonly mayDestroy: boolean;
  readonly reload: () => void;
}

function SessionRow({ session, row, isOneLine, mayDestroy, reload }: SessionRowOptions): JSX.Element {
  const { id, name, node, keys, ttl, create_index: index } = session;
  const dialog = useDialog(id);
  const shown = isOneLine ? keys.slice(0, 1) : keys;
  return (
    <>
      <tr class={isOneLine ? "one-line" : ""} aria-rowindex={row}>
        <th>
          {name === "" ? "no name" : name}
          {node !== undefined && <span class="muted"> on {node}</span>}
          <span class="narrow-detail">
            <IndexTime of={index} before="since " />
          </span>
        </th>
        <td class="code medium" title={id}>
          {id.slice(0, 8)}
        </td>
        <td class="code">
          {keys.length === 0 && <span class="muted">{omittedOf(["kv"]).length > 0 ? "none readable" : "none"}</span>}
          {shown.map((key) => (
            <div key={key}>
              <a href={to("key", { name: key })} data-row>
                <Path of={key} />
              </a>
              {shown.length < keys.length && ` and ${keys.length - 1} more`}
            </div>
          ))}
        </td>
        <td class="right medium">
          <IndexTime of={index} />
        </td>
        <td class="right medium">{ttl ?? "none"}</td>
        <td class="right">
          {mayDestroy && (
            <button
              type="button"
              class="text-button"
              hidden={dialog.isOpen}
              aria-label={`Destroy session ${labelOf(session)}`}
              onClick={() => dialog.open((onClose) => <Destruction {...{ session, reload, onClose }} />)}
            >
              Destroy…
            </button>
          )}
        </td>
      </tr>
      {dialog.isOpen && (
        <tr class="attached">
          <td colSpan={width.value === "narrow" ? 3 : 6}>{dialog.element}</td>
        </tr>
      )}
    </>
  );
}

interface DestructionOptions extends Pick<SessionRowOptions, "session" | "reload"> {
  readonly onClose: () => void;
}

function Destruction({ session, reload, onClose }: DestructionOptions): JSX.Element {
  const { id, keys } = session;
  const label = labelOf(session);
  const destroy = async (cancelled: AbortSignal): Promise<string> => {
    const held = (await readSessions(cancelled)).find((one) => one.id === id)?.keys;
    if (held === undefined) return `Session ${label} had already ended`;
    const unseen = held.find((key) => !keys.includes(key));
    if (unseen !== undefined) throw new Error(`The session has acquired ${unseen} meanwhile, and was not destroyed`);
    await destroySession(id);
    reload();
    return `Destroyed session ${label}`;
  };
  return (
    <ConfirmDialog confirmLabel="Destroy session" onConfirm={destroy} onClose={onClose}>
      Destroy session <b>{label}</b>? {consequences(session)}
    </ConfirmDialog>
  );
}

function labelOf({ id, name, node }: Session): string {
  return `${name === "" ? id : name}${node === undefined ? "" : ` on ${node}`}`;
}

function consequences({ keys, lock_delay: delay, behavior }: Session): string {
  if (keys.length === 0)
    return omittedOf(["kv"]).length > 0 ? "It may hold locks that your token cannot read." : "It holds no lock.";
  const one = keys.length === 1;
  if (behavior === "delete") return `${plural(keys.length, "key")} that it holds ${one ? "is" : "are"} deleted.`;
  const after = delay.startsWith("0") ? "immediately" : `after ${delay}`;
  return `${plural(keys.length, "lock")} can be acquired ${after}, although the current holder may still be running.`;
}
