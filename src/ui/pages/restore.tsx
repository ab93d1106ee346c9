import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { checkBackup, restoreBackup, type CheckedBackup } from "../api/backups.ts";
import { useAttempt } from "../state/attempt.ts";
import { clearCache } from "../state/live.ts";
import { attention } from "../state/poll.ts";
import { showResult } from "../state/result.ts";
import { GroupedNumber } from "../text/numbers.tsx";
import { at } from "../text/times.tsx";

export interface RestoreOptions {
  readonly file: File;
  /** What a restore would change. */
  readonly checked: CheckedBackup;
  readonly onClose: () => void;
}

const ROWS = [
  ["Keys", "keys"],
  ["Instances", "services"],
  ["Tokens", "tokens"],
  ["Policies", "policies"],
  ["Sessions", "sessions"],
] as const;

/** The lists of the preview that give or take access. */
const ACCESS_EFFECTS = [
  ["Tokens that will work again", "revived_tokens"],
  ["Tokens that will stop working", "lost_tokens"],
  ["Tokens that differ", "changed_tokens"],
  ["Policies that differ", "changed_policies"],
  ["Roles that differ", "changed_roles"],
  ["Auth methods that differ", "changed_auth_methods"],
  ["Binding rules that differ", "changed_binding_rules"],
] as const;

const EFFECTS = [
  ...ACCESS_EFFECTS,
  ["Autopilot settings that differ", "changed_autopilot"],
  ["Tokens that work, but whose secret Consul's API cannot return", "tokens_without_secret"],
  ["Services with other instances in the backup", "affected_services"],
  ["Prepared queries that will be deleted", "lost_queries"],
  ["Prepared queries that will be brought back or changed", "revived_queries"],
  ["Jobs of konsul lock --once-per that may run again", "repeatable_jobs"],
] as const;

type Listed = NonNullable<CheckedBackup[(typeof EFFECTS)[number][1]]>;

const LEFT_OUT: Readonly<Record<string, string>> = {
  sessions: "Sessions (clients must create new ones)",
  locks: "Locks (the keys are restored unlocked)",
  session_keys: "Keys tied to a session",
};

const ACCESS_CHANGED =
  "Tokens or policies have changed since the preview, so nothing was restored. Read the new preview, and confirm again";

/** Compares the cluster with the backup. A restore replaces everything, so the user must type the cluster's name. */
export function Restore({ file, checked: first, onClose }: RestoreOptions): JSX.Element {
  const cluster = attention.value?.cluster ?? "";
  const [typed, setTyped] = useState("");
  const [checked, setChecked] = useState(first);
  const { isBusy, error: failure, run } = useAttempt();
  const work = async (cancelled: AbortSignal, checksAgain: boolean): Promise<void> => {
    const now = checksAgain ? await checkBackup(file, cancelled) : checked;
    if (accessTextOf(now) !== accessTextOf(checked)) {
      setChecked(now);
      throw new Error(ACCESS_CHANGED);
    }
    await restoreBackup(file);
    clearCache();
    // The restore may have removed the user's token, so the login page shows this too.
    showResult(`Restored ${file.name}`, true);
    onClose();
  };
  const restore = (event: Event, checksAgain = true): void => {
    event.preventDefault();
    if (typed !== cluster) return;
    // The cluster may complete a restore whose upload was aborted.
    run(async (cancelled) => work(cancelled, checksAgain), { label: "Restore", mayCancel: false });
  };
  return (
    <section>
      <Preview file={file} checked={checked} />
      <form class="bar" onSubmit={restore}>
        <label for="confirmation">
          Type <b class="code">{cluster}</b> to replace everything
        </label>
        <input
          id="confirmation"
          value={typed}
          autocomplete="off"
          spellcheck={false}
          onInput={(event) => setTyped(event.currentTarget.value)}
        />
        <button disabled={typed !== cluster || isBusy}>Replace everything</button>
        {/* Where workloads log in, the tokens never stop changing. */}
        {checked !== first && (
          <button type="button" disabled={typed !== cluster || isBusy} onClick={(event) => restore(event, false)}>
            Replace without another check
          </button>
        )}
        <button type="button" disabled={isBusy} onClick={onClose}>
          Cancel
        </button>
        {failure !== "" && (
          <span class="red" role="alert">
            {failure}.
          </span>
        )}
      </form>
    </section>
  );
}

function accessTextOf(checked: CheckedBackup): string {
  return JSON.stringify([checked.token_stays, ...ACCESS_EFFECTS.map(([, field]) => checked[field])]);
}

function Preview({ file, checked }: Omit<RestoreOptions, "onClose">): JSX.Element {
  return (
    <>
      <header>
        <h2>Restore {file.name}</h2>
        <span class="muted">
          valid, taken {at(Date.parse(checked.taken_at))} by Konsul {checked.version}
        </span>
      </header>
      <Comparison checked={checked} />
      <Effects checked={checked} />
      {checked.foreign === true && <p class="red">This backup is of another cluster: {checked.cluster_id}.</p>}
      {!checked.token_stays && (
        <p class="red">Your token is not in this backup: after the restore you need one of the backup's.</p>
      )}
    </>
  );
}

function Effects({ checked }: { readonly checked: CheckedBackup }): JSX.Element {
  return (
    <>
      {EFFECTS.map(([label, field]) => (
        <Effect key={field} label={label} of={checked[field]} isWarning={field === "revived_tokens"} />
      ))}
      {Object.entries(checked.left_out).map(([kind, listed]) => (
        <Effect key={kind} label={`Not restored: ${LEFT_OUT[kind] ?? kind}`} of={listed} />
      ))}
    </>
  );
}

interface EffectOptions {
  readonly label: string;
  readonly of: Listed | undefined;
  readonly isWarning?: boolean;
}

/** Shows every name that the API lists, as the one token that matters may be the last. */
function Effect({ label, of: listed, isWarning = false }: EffectOptions): JSX.Element | null {
  if (listed === undefined || listed.count === 0) return null;
  const names = "names" in listed ? listed.names : listed.tokens.map(tokenText);
  const unnamed = listed.count - names.length;
  return (
    <p class={`effect ${isWarning ? "red" : ""}`}>
      <b>{label}</b>: <span class="code">{names.join(", ")}</span>
      {unnamed > 0 && (names.length === 0 ? unnamed : ` and ${unnamed} more`)}
    </p>
  );
}

function tokenText({ accessor_id: id, description }: { accessor_id: string; description: string }): string {
  return description === "" ? id : `${description} (${id})`;
}

function Comparison({ checked }: { readonly checked: CheckedBackup }): JSX.Element {
  const { before, after, returning, vanishing } = checked;
  return (
    <>
      <table>
        <thead>
          <tr>
            <th>
              <span class="sr-only">What</span>
            </th>
            <th class="w-6 right">Now</th>
            <th class="w-6 right">After</th>
          </tr>
        </thead>
        <tbody>
          {ROWS.map(([label, field]) => (
            <tr key={field}>
              <th>{label}</th>
              <td class="right">
                <GroupedNumber of={before[field]} />
              </td>
              <td class="right">
                <GroupedNumber of={after[field]} />
              </td>
            </tr>
          ))}
        </tbody>
      </table>
      <p class="effect">
        <b>Keys</b>: {returning} created or changed, {vanishing} deleted
      </p>
    </>
  );
}
