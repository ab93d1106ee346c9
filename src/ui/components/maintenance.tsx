import type { ComponentChildren, JSX } from "preact";
import { useState } from "preact/hooks";
import { plural } from "../../base/quantity-text.ts";
import { errorMessage } from "../api/request.ts";
import { setInstanceMaintenance, type Instance } from "../api/services.ts";
import { ConfirmDialog } from "./confirm-dialog.tsx";

interface MaintenanceDialogOptions {
  /** The dialog ends the maintenance instead of starting it. */
  readonly isInMaintenance: boolean;
  /** The consequences. */
  readonly children: ComponentChildren;
  /** Starts the maintenance with a reason, or ends it without one. Returns the result. */
  readonly write: (reason: string | undefined, cancelled: AbortSignal) => Promise<string>;
  readonly onClose: () => void;
}

export function MaintenanceDialog({
  isInMaintenance,
  children,
  write,
  onClose,
}: MaintenanceDialogOptions): JSX.Element {
  const [reason, setReason] = useState("");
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
      onConfirm={async (cancelled) => write(isInMaintenance ? undefined : reason, cancelled)}
      onClose={onClose}
    >
      {children}
    </ConfirmDialog>
  );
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
export function Maintenance({
  service,
  instances,
  isLast,
  isInMaintenance,
  reload,
  onClose,
}: MaintenanceOptions): JSX.Element {
  const first = instances[0]?.id;
  const isOne = instances.length === 1;
  const write = async (reason: string | undefined, cancelled: AbortSignal): Promise<string> => {
    let count = 0;
    const done = (): string =>
      `${isInMaintenance ? "Ended" : "Started"} the maintenance of ${isOne ? first : `${count} of ${instances.length} instances`}`;
    try {
      for (const { id, machine = "" } of instances) {
        if (cancelled.aborted) break;
        // At a client agent, an ID without its node may mean that agent's own instance.
        await setInstanceMaintenance({ service, instance: machine === "" ? id : `${id}@${machine}` }, reason);
        count += 1;
      }
    } catch (cause) {
      throw count === 0 ? cause : new Error(`${done()}, and then stopped: ${errorMessage(cause)}`);
    } finally {
      reload();
    }
    return done();
  };
  const target = isOne ? <b>{first}</b> : plural(instances.length, "instance");
  return (
    <MaintenanceDialog {...{ isInMaintenance, write, onClose }}>
      {isInMaintenance ? (
        <>
          End the maintenance of {target}? {isOne ? "It returns" : "They return"} to service discovery as soon as{" "}
          {isOne ? "its" : "their"} checks pass.
        </>
      ) : (
        <>
          Start maintenance of {target}? {isOne ? "It is" : "They are"} removed from service discovery until you end it.
          {isLast && <b class="red"> {service} will have no usable instance.</b>}
        </>
      )}
    </MaintenanceDialog>
  );
}
