import type { JSX } from "preact";
import { useRef, useState } from "preact/hooks";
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
import { VersionView } from "../components/version-view.tsx";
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

function folderOf(name: string): string {
  return name.slice(0, name.lastIndexOf("/") + 1);
}

export function KeyPage(): JSX.Element {
  const name = query.value.get("name") ?? "";
  return (
    <div class="with-tree">
      <Tree open={folderOf(name)} here={name} />
      <KeyView key={name} name={name} />
    </div>
  );
}

/** The question that is open. */
type Asked = "delete" | "move" | "keep";

function KeyView({ name }: { readonly name: string }): JSX.Element {
  const { data, error, reload } = useLive({
    name: `key ${name}`,
    kind: "kv",
    load: async (left) => readKey(name, left),
  });
  // Asked together with the value: the buttons are there when it is.
  const permissions = usePermissions({ resource: "kv", name });
  const { data: past } = useVersions(name);
  const [asked, setDialog] = useState<Asked | undefined>(undefined);
  const [done, setDone] = useState<Action | undefined>(undefined);
  const isGone = error instanceof RequestError && error.status === 404;
  const found = isGone ? undefined : data;
  const draft = drafts.value.get(name);
  const at = Number(query.value.get("at") ?? 0);
  const versions = past?.versions ?? [];
  // Of a deleted key the last value is shown.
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
          <Actions found={found} permissions={permissions} onAsk={setDialog} />
        )}
      </div>
      {asked === "move" && <MoveDialog from={name} onClose={() => setDialog(undefined)} />}
      {done !== undefined && <UndoNotice key={done.at} action={done} onClose={() => setDone(undefined)} />}
      {asked === "keep" && found !== undefined && <TtlDialog found={found} onClose={() => setDialog(undefined)} />}
      {asked === "delete" && found !== undefined && (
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
              <Gone wasSeen={data !== undefined} name={name} />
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
      Delete this key? You can put it back for some days.
    </ConfirmDialog>
  );
}

function Deleted({ last }: { readonly last: Version }): JSX.Element {
  const { by_name: by } = last;
  return (
    <p class="description">
      Deleted {changeTime(last, timeText)}
      {by !== "" && ` by ${by}`}. This was its last value.
    </p>
  );
}

function Gone({ wasSeen, name }: { readonly wasSeen: boolean; readonly name: string }): JSX.Element {
  return (
    <EmptyState title="There is no such key">
      <p>
        {wasSeen ? "It was deleted while you looked at it." : "It was deleted, or never had this name."}{" "}
        <a href={to("kv", { prefix: folderOf(name) })}>Show its folder</a>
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
      {what}, {bytes(size)}. Changed {time === undefined ? "at " : `${timeText(time)}, `}index <GroupedNumber of={index} />.
      {session !== "" && (
        <>
          {" "}
          Locked by a <a href={to("sessions", { q: session })}>session</a>.
        </>
      )}
      {expires !== undefined && (
        <>
          {" "}
          Ends
          {expires === null
            ? " by itself"
            : ` ${timeText(Date.parse(expires))}, in ${duration(Date.parse(expires) - serverTime())}`}
          , unless somebody renews it.{isEdited && " Saving keeps it for good."}
        </>
      )}
    </p>
  );
}

interface ActionsOptions {
  readonly found: Key;
  readonly permissions: Permissions;
  readonly onAsk: (what: Asked) => void;
}

function Actions({ found, permissions, onAsk }: ActionsOptions): JSX.Element {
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
        <ReadOnly permissions={permissions} of={{ resource: "kv", name }} />
      )}
      {value !== null && <Copy text={value} />}
      {mayWrite && found.expires !== undefined && (
        <button type="button" onClick={() => onAsk("keep")}>
          Keep longer…
        </button>
      )}
      {mayWrite && (
        <button type="button" onClick={() => onAsk("move")}>
          Move or copy…
        </button>
      )}
      {mayDo(permissions, "delete") && (
        <button type="button" onClick={() => onAsk("delete")}>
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
    <EmptyState title="The value is not text">
      <p>Save it as a file to look at it.</p>
      <div class="actions">
        <button
          type="button"
          onClick={() =>
            attempt(async () => download(await readBytes(name), name.split("/").findLast(Boolean) ?? "value"))
          }
        >
          Save as a file
        </button>
        {mayWrite && (
          <button type="button" onClick={() => field.current?.click()}>
            Replace by a file…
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
