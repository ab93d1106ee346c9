import type { ComponentChildren, JSX } from "preact";
import { useState } from "preact/hooks";
import { plural } from "../../base/quantity-text.ts";
import { errorMessage, RequestError } from "../api/request.ts";
import { isUsable, readUncachedService, setInstanceMaintenance, type Instance } from "../api/services.ts";
import { showFailure } from "../state/result.ts";
import { progressOf } from "../state/running.ts";
import { token } from "../state/token.ts";
import { ConfirmDialog } from "./confirm-dialog.tsx";

interface MaintenanceDialogOptions {
  /** The dialog ends the maintenance instead of starting it. */
  readonly isInMaintenance: boolean;
  /** The services that would lose their last usable instance, as the page knows them. */
  readonly lastOf: readonly string[];
  /** Reads these services again, at the confirmation. */
  readonly readLastOf: (cancelled: AbortSignal) => Promise<readonly string[]>;
  /** The consequences, given these services. */
  readonly describe: (lastOf: readonly string[]) => ComponentChildren;
  /** Starts the maintenance with a reason, or ends it without one. Returns the result to show, if any. */
  readonly write: (reason: string | undefined, cancelled: AbortSignal) => Promise<string | undefined>;
  readonly onClose: () => void;
}

/** Starts no maintenance that takes a service's last usable instance unless the user has seen that warning. */
export function MaintenanceDialog(options: MaintenanceDialogOptions): JSX.Element {
  const { isInMaintenance, readLastOf, describe, write, onClose } = options;
  const [reason, setReason] = useState("");
  const [lastOf, setLastOf] = useState(options.lastOf);
  // A check that keeps failing must not block a maintenance during an outage.
  const [hasCheckFailed, setCheckFailed] = useState(false);
  const start = async (cancelled: AbortSignal): Promise<string | undefined> => {
    const found = await readLastOf(cancelled).catch((cause: unknown) => {
      cancelled.throwIfAborted();
      if (hasCheckFailed) return lastOf;
      setCheckFailed(true);
      throw notStarted(`Cannot tell whether a service loses its last usable instance: ${errorMessage(cause)}`);
    });
    setLastOf(found);
    const unseen = found.filter((service) => !lastOf.includes(service));
    if (unseen.length > 0) throw notStarted(`This now takes the last usable instance of ${unseen.join(", ")}`);
    return write(reason, cancelled);
  };
  return (
    <ConfirmDialog
      confirmLabel={isInMaintenance ? "End maintenance" : "Start maintenance"}
      fields={
        !isInMaintenance && (
          <input
            aria-label="Reason"
            placeholder="Reason"
            value={reason}
            onInput={(event) => setReason(event.currentTarget.value)}
          />
        )
      }
      onConfirm={async (cancelled) => (isInMaintenance ? write(undefined, cancelled) : start(cancelled))}
      onClose={onClose}
    >
      {describe(lastOf)}
    </ConfirmDialog>
  );
}

function notStarted(why: string): Error {
  return new Error(`${why}. Nothing was changed. Confirm again to start the maintenance anyway`);
}

export interface MaintenanceOptions {
  readonly service: string;
  /** The affected instances. */
  readonly instances: readonly Pick<Instance, "id" | "machine">[];
  /** The service has no other usable instance. */
  readonly isLast: boolean;
  readonly isInMaintenance: boolean;
  readonly reload: () => void;
  readonly onClose: () => void;
}

/** Starts or ends the maintenance of instances of one service. */
export function Maintenance(options: MaintenanceOptions): JSX.Element {
  const { service, instances, isLast, isInMaintenance, reload, onClose } = options;
  const isOne = instances.length === 1;
  const target = isOne ? <b>{instances[0]?.id}</b> : plural(instances.length, "instance");
  const describe = (lastOf: readonly string[]): JSX.Element =>
    isInMaintenance ? (
      <>
        End the maintenance of {target}? {isOne ? "It returns" : "They return"} to service discovery as soon as{" "}
        {isOne ? "its" : "their"} checks pass.
      </>
    ) : (
      <>
        Start maintenance of {target}? {isOne ? "It is" : "They are"} removed from service discovery until you end it.
        {lastOf.length > 0 && <b class="red"> {service} will have no usable instance.</b>}
      </>
    );
  return (
    <MaintenanceDialog
      {...{ isInMaintenance, describe, onClose }}
      lastOf={isLast ? [service] : []}
      readLastOf={async (cancelled) => ((await takesLastUsable(options, cancelled)) ? [service] : [])}
      write={async (reason, cancelled) => writeEach(options, reason, cancelled).finally(reload)}
    />
  );
}

async function takesLastUsable({ service, instances }: MaintenanceOptions, cancelled: AbortSignal): Promise<boolean> {
  const affected = new Set(instances.map(({ id }) => id));
  const usable = (await readUncachedService(service, cancelled)).instances.filter(isUsable);
  return usable.length > 0 && usable.every(({ id }) => affected.has(id));
}

/** Returns the result, or shows it as a failure if a write is not in effect yet. @throws Error if a write has failed */
async function writeEach(
  { service, instances }: MaintenanceOptions,
  reason: string | undefined,
  cancelled: AbortSignal,
): Promise<string | undefined> {
  const secret = token.peek();
  let doneCount = 0;
  let pendingCount = 0;
  let pending = "";
  let failure = "";
  for (const [position, { id, machine = "" }] of instances.entries()) {
    if (token.peek() !== secret) failure = "The login has ended";
    if (cancelled.aborted || failure !== "") break;
    if (position > 0) progressOf(cancelled).value = `${position} of ${instances.length} instances so far`;
    try {
      // At a client agent, an ID without its node may mean that agent's own instance.
      await setInstanceMaintenance({ service, instance: machine === "" ? id : `${id}@${machine}` }, reason);
      doneCount += 1;
    } catch (cause) {
      if (cause instanceof RequestError && cause.code === "pending") {
        pendingCount += 1;
        pending = cause.message;
      } else failure = errorMessage(cause);
    }
  }
  const part = (count: number): string => `${count} of ${plural(instances.length, "instance")}`;
  const what = instances.length === 1 && doneCount === 1 ? instances[0]?.id : part(doneCount);
  const done = `${reason === undefined ? "Ended" : "Started"} the maintenance of ${what}`;
  if (pendingCount === 0 && failure === "") return done;
  const sentences = [
    doneCount > 0 && done,
    pendingCount > 0 && (instances.length === 1 ? pending : `${pending} (${part(pendingCount)})`),
    failure !== "" && (doneCount + pendingCount > 0 ? `Stopped early: ${failure}` : failure),
  ];
  const text = sentences.filter(Boolean).join(". ");
  if (pendingCount === 0) throw new Error(text);
  // The dialog must close, as its Cancel would not take a pending write back.
  showFailure(text);
  return undefined;
}
