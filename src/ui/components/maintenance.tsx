import type { ComponentChildren, JSX } from "preact";
import { useState } from "preact/hooks";
import { setInstanceMaintenance, type Instance } from "../api/services.ts";
import { plural } from "../text/numbers.tsx";
import { ConfirmDialog } from "./confirm-dialog.tsx";

interface MaintenanceDialogOptions {
  /** It is in maintenance now, and the question is about its end. */
  readonly isInMaintenance: boolean;
  /** What will follow. */
  readonly children: ComponentChildren;
  /** Starts the maintenance for a reason, or ends it without one. */
  readonly write: (reason: string | undefined) => Promise<void>;
  readonly onClose: () => void;
}

/** Asks for a reason, and starts or ends a maintenance. */
export function MaintenanceDialog({ isInMaintenance, children, write, onClose }: MaintenanceDialogOptions): JSX.Element {
  const [reason, setReason] = useState("");
  return (
    <ConfirmDialog
      confirmLabel={isInMaintenance ? "End maintenance" : "Start maintenance"}
      fields={
        !isInMaintenance && (
          <input
            aria-label="Reason"
            placeholder="Reason, for others"
            value={reason}
            onInput={(event) => setReason(event.currentTarget.value)}
          />
        )
      }
      onConfirm={async () => write(isInMaintenance ? undefined : reason)}
      onClose={onClose}
    >
      {children}
    </ConfirmDialog>
  );
}

/** Whether the instance itself was taken out, and not only the machine on which it runs. */
export function hasOwnMaintenance({ checks }: Pick<Instance, "checks">): boolean {
  return checks.some(({ name }) => name.startsWith("_service_maintenance:"));
}

export interface MaintenanceOptions {
  readonly service: string;
  /** The ids of one instance, or of all that change. */
  readonly instances: readonly string[];
  /** The service has no others. */
  readonly isWhole: boolean;
  readonly isInMaintenance: boolean;
  readonly reload: () => void;
  readonly onClose: () => void;
}

/** The maintenance of instances of one service. */
export function Maintenance({ service, instances, isWhole, isInMaintenance, reload, onClose }: MaintenanceOptions): JSX.Element {
  const write = async (reason: string | undefined): Promise<void> => {
    try {
      for (const instance of instances) await setInstanceMaintenance({ service, instance }, reason);
    } finally {
      reload();
    }
  };
  const [first = ""] = instances;
  const isOne = instances.length === 1;
  const whom = isOne ? <b>{first}</b> : plural(instances.length, "instance");
  return (
    <MaintenanceDialog {...{ isInMaintenance, write, onClose }}>
      {isInMaintenance ? (
        <>
          End the maintenance of {whom}? Clients get {isOne ? "it" : "them"} again as soon as {isOne ? "its" : "their"}{" "}
          checks pass.
        </>
      ) : (
        <>
          Start maintenance of {whom}? Clients get {isWhole ? "no instance" : "only the other instances"} until you end
          it.
        </>
      )}
    </MaintenanceDialog>
  );
}
