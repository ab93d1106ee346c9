import type { JSX } from "preact";
import { useRef, useState } from "preact/hooks";
import { authorOf } from "../api/cluster.ts";
import { deleteKey, readBytes, readKey, writeKey, type Key, type Version } from "../api/keys.ts";
import { RequestError } from "../api/request.ts";
import { mayDo, type Permissions } from "../api/permissions.ts";
import { Copy } from "../components/copy.tsx";
import { UndoNotice } from "../components/undo-notice.tsx";
import { KeyEditor } from "../components/key-editor.tsx";
import { EmptyState, Placeholder } from "../components/empty-state.tsx";
import { ConfirmDialog } from "../components/confirm-dialog.tsx";
import { ReadOnly } from "../components/read-only.tsx";
import { TextReader } from "../components/text-editor.tsx";
import { Breadcrumbs, Tree } from "../components/tree.tsx";
import { VersionList, useVersions } from "../components/versions.tsx";
import { lazy } from "../components/lazy.tsx";
import { TtlDialog, MoveDialog } from "./keys-header.tsx";
import { query, to } from "../router.ts";
import { recordKeyAction, type Action } from "../state/undo.ts";
import { drafts, discardDraft, saveDraft } from "../state/drafts.ts";
import { timeOf } from "../state/index-times.ts";
import { useLive } from "../state/live.ts";
import { usePermissions } from "../state/permissions.ts";
import { serverTime } from "../state/server-time.ts";
import { syntaxOf } from "../text/highlight.tsx";
import { bytes, GroupedNumber, plural } from "../text/numbers.tsx";
import { download } from "../text/download.ts";
import { at as timeText, changeTime, duration } from "../text/times.tsx";

const VersionView = lazy(async () => (await import("../components/version-view.tsx")).VersionView);

function prefixOf(name: string): string {
  return name.slice(0, name.lastIndexOf("/") + 1);
}

export function KeyPage(): JSX.Element {
  const name = query.value.get("name") ?? "";
  return (
    <div class="with-tree">
      <Tree open={prefixOf(name)} here={name} />
      <KeyView key={name} name={name} />
    </div>
  );
}

type Dialog = "delete" | "move" | "ttl";

function KeyView({ name }: { readonly name: string }): JSX.Element {
  const { data, error, reload } = useLive({
    name: `key ${name}`,
    kind: "kv",
    load: async (abort) => readKey(name, abort),
  });
  // Requested together with the value, so that the buttons appear with it.
  const permissions = usePermissions({ resource: "kv", name });
  const { data: past } = useVersions(name);
  const [dialog, setDialog] = useState<Dialog | undefined>(undefined);
  const [done, setDone] = useState<Action | undefined>(undefined);
  const isGone = error instanceof RequestError && error.status === 404;
  const found = isGone ? undefined : data;
  const draft = drafts.value.get(name);
  const at = Number(query.value.get("at") ?? 0);
  const versions = past?.versions ?? [];
  // A deleted key shows its last value.
  const shown = at !== 0 ? at : isGone ? versions[1]?.modify_index : undefined;
  const isKnown = data !== undefined || isGone;
  return (
    <div>
      <div class="head">
        <div>
          <h1 class="path">
            <Breadcrumbs name={name} />
          </h1>
          {found !== undefined && shown === undefined && <About found={found} isEdited={draft !== undefined} />}
          {isGone && versions[0] !== undefined && <Deleted last={versions[0]} />}
        </div>
        {found !== undefined && shown === undefined && draft === undefined && permissions !== undefined && (
          <Actions found={found} permissions={permissions} onOpen={setDialog} />
        )}
      </div>
      {dialog === "move" && <MoveDialog from={name} onClose={() => setDialog(undefined)} />}
      {done !== undefined && <UndoNotice key={done.at} action={done} onClose={() => setDone(undefined)} />}
      {dialog === "ttl" && found !== undefined && <TtlDialog found={found} onClose={() => setDialog(undefined)} />}
      {dialog === "delete" && found !== undefined && (
        <Deletion found={found} onDone={setDone} onClose={() => setDialog(undefined)} />
      )}
      {draft !== undefined && isKnown ? (
        <KeyEditor name={name} draft={draft} latest={found} reload={reload} />
      ) : (
        <div class={versions.length === 0 ? "" : "with-versions"}>
          <div>
            {!isKnown ? (
              <Placeholder error={error} />
            ) : shown === undefined && found === undefined ? (
              <NotFound wasSeen={data !== undefined} name={name} />
            ) : shown === undefined ? (
              found !== undefined && <Value found={found} reload={reload} />
            ) : (
              <VersionView
                key={shown}
                {...{ name, latest: found }}
                index={shown}
                version={versions.find(({ modify_index: index }) => index === shown)}
                mayWrite={mayDo(permissions, "write")}
                onDone={setDone}
              />
            )}
          </div>
          {past !== undefined && <VersionList name={name} {...past} shown={shown} />}
        </div>
      )}
    </div>
  );
}

interface DeletionOptions {
  readonly found: Key;
  readonly onDone: (action: Action) => void;
  readonly onClose: () => void;
}

function Deletion({ found: { key: name, modify_index: cas }, onDone, onClose }: DeletionOptions): JSX.Element {
  return (
    <ConfirmDialog
      confirmLabel="Delete"
      onConfirm={async () => {
        const index = await deleteKey(name, cas);
        discardDraft(name);
        onDone(recordKeyAction("Deleted", { name, index, isDeleted: true }));
      }}
      onClose={onClose}
    >
      Delete this key? You can restore it while history retains it.
    </ConfirmDialog>
  );
}

function Deleted({ last }: { readonly last: Version }): JSX.Element {
  const by = authorOf(last);
  return (
    <p class="description">
      Deleted {changeTime(last, timeText)}
      {by !== "" && ` by ${by}`}. This was its last value.
    </p>
  );
}

function NotFound({ wasSeen, name }: { readonly wasSeen: boolean; readonly name: string }): JSX.Element {
  return (
    <EmptyState title="Key not found">
      <p>
        {wasSeen ? "It has just been deleted." : "It was deleted or never existed."}{" "}
        <a href={to("kv", { prefix: prefixOf(name) })}>Show its prefix</a>
      </p>
    </EmptyState>
  );
}

function About({ found, isEdited }: { readonly found: Key; readonly isEdited: boolean }): JSX.Element {
  const { key, value, size, modify_index: index, session, expires } = found;
  const time = timeOf(index);
  const what = value === null ? "Binary" : `${syntaxOf(key, value)}, ${plural(value.split("\n").length, "line")}`;
  return (
    <p class="description">
      {what}, {bytes(size)}. Modified {time === undefined ? "at " : `${timeText(time)}, `}index{" "}
      <GroupedNumber of={index} />.
      {session !== "" && (
        <>
          {" "}
          Locked by a <a href={to("sessions", { q: session })}>session</a>.
        </>
      )}
      {expires !== undefined && (
        <>
          {" "}
          Expires
          {expires === null
            ? " at an unknown time"
            : ` ${timeText(Date.parse(expires))}, in ${duration(Date.parse(expires) - serverTime())}`}
          , unless it is renewed.{isEdited && " Saving removes the TTL."}
        </>
      )}
    </p>
  );
}

interface ActionsOptions {
  readonly found: Key;
  readonly permissions: Permissions;
  readonly onOpen: (what: Dialog) => void;
}

function Actions({ found, permissions, onOpen }: ActionsOptions): JSX.Element {
  const { key: name, value, modify_index: index, flags } = found;
  const mayWrite = mayDo(permissions, "write");
  return (
    <div class="actions">
      {mayWrite ? (
        value !== null && (
          <button
            type="button"
            data-edit
            onClick={() => saveDraft(name, { text: value, base: { value, index, flags } })}
          >
            Edit
          </button>
        )
      ) : (
        <ReadOnly of={{ resource: "kv", name }} />
      )}
      {value !== null && <Copy text={value} />}
      {mayWrite && found.expires !== undefined && (
        <button type="button" onClick={() => onOpen("ttl")}>
          Change TTL…
        </button>
      )}
      {mayWrite && (
        <button type="button" onClick={() => onOpen("move")}>
          Move or copy…
        </button>
      )}
      {mayDo(permissions, "delete") && (
        <button type="button" onClick={() => onOpen("delete")}>
          Delete…
        </button>
      )}
    </div>
  );
}

function Value({ found, reload }: { readonly found: Key; readonly reload: () => void }): JSX.Element {
  const { key, value } = found;
  if (value === null) return <Binary found={found} reload={reload} />;
  if (value !== "") return <TextReader text={value} syntax={syntaxOf(key, value)} />;
  return (
    <EmptyState title="The value is empty">
      <p>The key exists and has 0 bytes.</p>
    </EmptyState>
  );
}

function Binary({ found, reload }: { readonly found: Key; readonly reload: () => void }): JSX.Element {
  const { key: name, flags, modify_index: cas } = found;
  const mayWrite = mayDo(usePermissions({ resource: "kv", name }), "write");
  const field = useRef<HTMLInputElement>(null);
  const [error, setError] = useState("");
  const attempt = (work: () => Promise<unknown>): void => {
    setError("");
    work().then(reload, (cause: unknown) => setError(cause instanceof Error ? cause.message : String(cause)));
  };
  const replace = (): void => {
    const file = field.current?.files?.[0];
    if (file !== undefined) attempt(async () => writeKey({ name, value: file, flags, cas }));
  };
  return (
    <EmptyState title="The value is binary">
      <p>Download it to view it.</p>
      <div class="actions">
        <button
          type="button"
          onClick={() =>
            attempt(async () => download(await readBytes(name), name.split("/").findLast(Boolean) ?? "value"))
          }
        >
          Download
        </button>
        {mayWrite && (
          <button type="button" onClick={() => field.current?.click()}>
            Upload a new value…
          </button>
        )}
        <input ref={field} type="file" hidden aria-label="File with the new value" onChange={replace} />
      </div>
      {error !== "" && (
        <p class="red" role="alert">
          {error}.
        </p>
      )}
    </EmptyState>
  );
}
