import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { restoreBackup, type CheckedBackup } from "../api/backups.ts";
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
  ["Services", "services"],
  ["Tokens", "tokens"],
  ["Policies", "policies"],
  ["Sessions", "sessions"],
] as const;

const CHANGES = [
  ["Policies", "changed_policies"],
  ["Roles", "changed_roles"],
  ["Tokens", "changed_tokens"],
  ["Auth methods", "changed_auth_methods"],
  ["Binding rules", "changed_binding_rules"],
  ["Autopilot settings", "changed_autopilot"],
] as const;

const NAMES_SHOWN = 10;
const LEFT_OUT: Readonly<Record<string, string>> = {
  sessions: "Sessions (clients must create new ones)",
  locks: "Locks (the keys are restored unlocked)",
  session_keys: "Keys tied to a session",
};

/** Compares the cluster with the backup. A restore replaces everything, so the user must type the cluster's name. */
export function Restore({ file, checked, onClose }: RestoreOptions): JSX.Element {
  const cluster = attention.value?.cluster ?? "";
  const [typed, setTyped] = useState("");
  const { isBusy, error: failure, run } = useAttempt();
  const restore = (event: Event): void => {
    event.preventDefault();
    if (typed !== cluster) return;
    run(async () => {
      await restoreBackup(file);
      clearCache();
      // The restore may have removed the user's token, so the login page shows this too.
      showResult(`Restored ${file.name}`, true);
      onClose();
    });
  };
  return (
    <section>
      <header>
        <h2>Restore {file.name}</h2>
        <span class="muted">valid, taken {at(Date.parse(checked.taken_at))}</span>
      </header>
      <Comparison checked={checked} />
      <Effects checked={checked} />
      {checked.foreign === true && <p class="red">This backup is of another cluster.</p>}
      {!checked.token_stays && (
        <p class="red">Your token is not in this backup: after the restore you need one of the backup's.</p>
      )}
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

function Effects({ checked }: { readonly checked: CheckedBackup }): JSX.Element {
  const lines = [
    ...CHANGES.map(([label, field]) => [`${label} that differ`, checked[field] ?? { count: 0, names: [] }] as const),
    ...Object.entries(checked.left_out).map(
      ([kind, named]) => [`Not restored: ${LEFT_OUT[kind] ?? kind}`, named] as const,
    ),
  ].filter(([, { count }]) => count > 0);
  return (
    <>
      {lines.map(([label, { count, names }]) => (
        <p key={label}>
          {label}: <span class="code">{names.slice(0, NAMES_SHOWN).join(", ")}</span>
          {count > NAMES_SHOWN && ` and ${count - NAMES_SHOWN} more`}
        </p>
      ))}
    </>
  );
}

function Comparison({
  checked: { before, after, returning, vanishing },
}: {
  readonly checked: CheckedBackup;
}): JSX.Element {
  return (
    <table>
      <thead>
        <tr>
          <th class="w-18">
            <span class="sr-only">What</span>
          </th>
          <th class="w-6 right">Now</th>
          <th class="w-8 right">After</th>
          <th class="medium">Difference</th>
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
            <td class="muted medium">
              {field === "keys"
                ? `${returning} created or changed, ${vanishing} deleted`
                : before[field] === after[field]
                  ? "same count"
                  : ""}
            </td>
          </tr>
        ))}
      </tbody>
    </table>
  );
}
