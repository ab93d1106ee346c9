import type { JSX } from "preact";
import { useRef, useState } from "preact/hooks";
import { sizeText } from "../../base/quantity-text.ts";
import { checkBackup, readBackups, recordBackup, takeBackup, type Backup } from "../api/backups.ts";
import { mayDo } from "../api/permissions.ts";
import { errorMessage } from "../api/request.ts";
import { Placeholder } from "../components/empty-state.tsx";
import { ReadOnly } from "../components/read-only.tsx";
import { useDialog } from "../components/use-dialog.tsx";
import { useAttempt } from "../state/attempt.ts";
import { useLive } from "../state/live.ts";
import { attention } from "../state/poll.ts";
import { mayView, useMayBackUp, usePermissions } from "../state/permissions.ts";
import { GroupedNumber } from "../text/numbers.tsx";
import { download } from "../text/download.ts";
import { at, Time } from "../text/times.tsx";
import { ContinuousBackup } from "./continuous-backup.tsx";
import { Forbidden } from "./forbidden.tsx";
import { Restore } from "./restore.tsx";

const CLUSTER = { resource: "cluster", name: "" } as const;

export function Backups(): JSX.Element | null {
  const mayBackUp = useMayBackUp();
  if (mayView(["cluster"]) || mayBackUp === true) return <BackupsPage mayList={mayView(["cluster"])} />;
  return mayBackUp === undefined ? null : <Forbidden />;
}

function BackupsPage({ mayList }: { readonly mayList: boolean }): JSX.Element {
  const { data, error, reload } = useLive({ name: "backups", kind: "cluster", load: readBackups });
  const [doing, setDoing] = useState("");
  const { isBusy, error: failure, run, cancel } = useAttempt();
  const dialog = useDialog();
  const attempt = (label: string, work: (cancelled: AbortSignal) => Promise<void>): void => {
    if (!isBusy) setDoing(label);
    run(work, { label, mayCancel: true });
  };
  const check = async (file: File, cancelled: AbortSignal): Promise<void> => {
    dialog.close();
    const checked = await checkBackup(file, cancelled);
    dialog.open((onClose) => <Restore {...{ file, checked, onClose }} />);
  };
  const save = async (cancelled: AbortSignal): Promise<void> => {
    const day = new Date().toISOString().slice(0, 16).replace(":", "");
    const backup = await takeBackup(cancelled);
    download(backup.file, `konsul-${attention.value?.cluster ?? ""}-${day}.backup`);
    await recordBackup(backup).catch((cause: unknown) => {
      throw new Error(`The backup is downloaded, but the cluster may not have recorded it. ${errorMessage(cause)}`);
    });
    reload();
  };
  const last = data?.[0];
  return (
    <>
      <div class="head">
        <div>
          <h1>Backups</h1>
          <p class="description">
            {data !== undefined &&
              (last === undefined
                ? "No backup file has been saved. "
                : `The last backup file was saved ${at(Date.parse(last.time))}. `)}
            The servers keep no copy of a downloaded backup.
          </p>
        </div>
        <Actions
          isBusy={isBusy}
          onFile={(file) => attempt("Validating the backup…", async (cancelled) => check(file, cancelled))}
          onSave={() => attempt("Downloading the backup…", save)}
        />
      </div>
      <p class="muted" role="status">
        {isBusy && `${doing} `}
        {isBusy && (
          <button type="button" class="text-button" onClick={cancel}>
            Cancel
          </button>
        )}
      </p>
      {failure !== "" && (
        <p class="red" role="alert">
          {failure}.
        </p>
      )}
      {dialog.element}
      {mayList && <ContinuousBackup />}
      {data === undefined
        ? mayList && <Placeholder error={error} />
        : data.length > 0 && <BackupTable backups={data} />}
    </>
  );
}

interface ActionsOptions {
  readonly isBusy: boolean;
  readonly onFile: (file: File) => void;
  readonly onSave: () => void;
}

function Actions({ isBusy, onFile, onSave }: ActionsOptions): JSX.Element {
  const permissions = usePermissions(CLUSTER);
  const mayRestore = mayDo(usePermissions({ resource: "acl", name: "" }), "admin") && mayDo(permissions, "admin");
  const field = useRef<HTMLInputElement>(null);
  const choose = (): void => {
    const file = field.current?.files?.[0];
    if (file !== undefined) onFile(file);
    // Allows choosing the same file again.
    if (field.current !== null) field.current.value = "";
  };
  return (
    <div class="actions">
      {mayRestore && (
        <button type="button" disabled={isBusy} onClick={() => field.current?.click()}>
          Restore…
        </button>
      )}
      <input ref={field} type="file" hidden aria-label="Backup to restore" onChange={choose} />
      {mayDo(permissions, "backup") ? (
        <button type="button" class="primary" disabled={isBusy} onClick={onSave}>
          Download backup
        </button>
      ) : (
        permissions !== undefined && <ReadOnly of={CLUSTER} />
      )}
    </div>
  );
}

function BackupTable({ backups }: { readonly backups: readonly Backup[] }): JSX.Element {
  return (
    <section>
      <header>
        <h2>Previous backups</h2>
      </header>
      <table>
        <thead>
          <tr>
            <th class="w-18">Taken</th>
            <th class="w-6 right">Size</th>
            <th class="w-8 right medium">Index</th>
            <th>Token</th>
          </tr>
        </thead>
        <tbody>
          {backups.map(({ time, index, size_bytes: size, token }) => (
            <tr key={time}>
              <th>
                <Time of={Date.parse(time)} />
              </th>
              <td class="right">{sizeText(size)}</td>
              <td class="right medium">
                <GroupedNumber of={index} />
              </td>
              <td>{token === "" ? <span class="muted">none</span> : token}</td>
            </tr>
          ))}
        </tbody>
      </table>
    </section>
  );
}
