import type { JSX } from "preact";
import { sizeText, plural } from "../../base/quantity-text.ts";
import { authorOf } from "../api/cluster.ts";
import { readKey, type Key, type Version } from "../api/keys.ts";
import { RequestError } from "../api/request.ts";
import { mayDo, type Permissions } from "../api/permissions.ts";
import { Copy } from "../components/copy.tsx";
import { useDialog, type Dialog } from "../components/use-dialog.tsx";
import { KeyEditor } from "../components/key-editor.tsx";
import { EmptyState, Placeholder } from "../components/empty-state.tsx";
import { ReadOnly } from "../components/read-only.tsx";
import { TextReader } from "../components/text-editor.tsx";
import { Breadcrumbs, Tree } from "../components/tree.tsx";
import { VersionList, useVersions } from "../components/versions.tsx";
import { lazy } from "../components/lazy.tsx";
import { TtlDialog, MoveDialog } from "./keys-header.tsx";
import { query, to } from "../router.ts";
import { draftOf, drafts, saveDraft } from "../state/drafts.ts";
import { timeOf } from "../state/index-times.ts";
import { useLive } from "../state/live.ts";
import { usePermissions } from "../state/permissions.ts";
import { serverTime } from "../state/server-time.ts";
import { syntaxOf } from "../text/highlight.tsx";
import { GroupedNumber } from "../text/numbers.tsx";
import { at as timeText, changeTime, duration } from "../text/times.tsx";

const BinaryValue = lazy(async () => (await import("../components/binary-value.tsx")).BinaryValue);
const KeyDeletion = lazy(async () => (await import("../components/key-deletion.tsx")).KeyDeletion, true);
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

function KeyView({ name }: { readonly name: string }): JSX.Element {
  const { data, error, reload } = useLive({
    name: `key ${name}`,
    kind: "kv",
    load: async (abort) => readKey(name, abort),
  });
  // Requested together with the value, so that the buttons appear with it.
  const permissions = usePermissions({ resource: "kv", name });
  const dialog = useDialog();
  const isGone = error instanceof RequestError && error.status === 404;
  const found = isGone ? undefined : data;
  const past = useVersions(name, isGone ? 0 : data?.modify_index);
  const draft = drafts.value.get(name);
  const at = Number(query.value.get("at") ?? 0);
  const versions = past?.versions ?? [];
  const deletion = isGone && versions[0]?.kind === "delete" ? versions[0] : undefined;
  // A deleted key shows its last value.
  const shown = at !== 0 ? at : deletion && versions[1] && deletion.modify_index - 1;
  const version = versions.find(({ modify_index: index }) => index <= (shown ?? 0));
  const isKnown = data !== undefined || isGone;
  return (
    <div>
      <div class="head">
        <div>
          <h1 class="path">
            <Breadcrumbs name={name} />
          </h1>
          {found !== undefined && shown === undefined && <About found={found} />}
          {deletion !== undefined && at === 0 && <Deleted last={deletion} />}
        </div>
        {found !== undefined && shown === undefined && draft === undefined && permissions !== undefined && (
          <Actions found={found} permissions={permissions} open={dialog.open} />
        )}
      </div>
      {isKnown && dialog.element}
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
              found !== undefined && <Value found={found} mayWrite={mayDo(permissions, "write")} />
            ) : (
              <VersionView
                key={shown}
                {...{ name, version, latest: found }}
                index={shown}
                mayWrite={mayDo(permissions, "write")}
              />
            )}
          </div>
          {past !== undefined && <VersionList name={name} {...past} shown={version?.modify_index ?? shown} />}
        </div>
      )}
    </div>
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

function About({ found }: { readonly found: Key }): JSX.Element {
  const { key, value, size, modify_index: index, session, expires, ttl, flags } = found;
  const time = timeOf(index);
  const what = value === null ? "Binary" : `${syntaxOf(key, value)}, ${plural(value.split("\n").length, "line")}`;
  return (
    <p class="description">
      {what}, {sizeText(size)}. Modified {time === undefined ? "at " : `${timeText(time)}, `}index{" "}
      <GroupedNumber of={index} />.{flags !== "0" && ` Flags ${flags}.`}
      {ttl !== undefined && ` TTL ${ttl}.`}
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
          , unless it is renewed.
        </>
      )}
    </p>
  );
}

interface ActionsOptions {
  readonly found: Key;
  readonly permissions: Permissions;
  readonly open: Dialog["open"];
}

function Actions({ found, permissions, open }: ActionsOptions): JSX.Element {
  const { key: name, value } = found;
  const mayWrite = mayDo(permissions, "write");
  return (
    <div class="actions">
      {mayWrite ? (
        value !== null && (
          <button type="button" data-edit onClick={() => saveDraft(name, draftOf(found, value))}>
            Edit
          </button>
        )
      ) : (
        <ReadOnly of={{ resource: "kv", name }} />
      )}
      {value !== null && <Copy text={value} />}
      {mayWrite && (
        <button type="button" onClick={() => open((onClose) => <TtlDialog {...{ found, onClose }} />)}>
          TTL and flags…
        </button>
      )}
      {mayWrite && (
        <button type="button" onClick={() => open((onClose) => <MoveDialog from={name} onClose={onClose} />)}>
          Move or copy…
        </button>
      )}
      {mayDo(permissions, "delete") && (
        <button type="button" onClick={() => open((onClose) => <KeyDeletion {...{ found, onClose }} />)}>
          Delete…
        </button>
      )}
    </div>
  );
}

function Value({ found, mayWrite }: { readonly found: Key; readonly mayWrite: boolean }): JSX.Element {
  const { key, value } = found;
  if (value === null) return <BinaryValue found={found} mayWrite={mayWrite} />;
  if (value !== "") return <TextReader text={value} syntax={syntaxOf(key, value)} />;
  return (
    <EmptyState title="The value is empty">
      <p>The key exists and has 0 bytes.</p>
    </EmptyState>
  );
}
