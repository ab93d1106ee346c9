import type { Replica } from "../replica/index.ts";

/** A running process: the HTTP port, and the node behind it. */
export interface Agent {
  readonly port: number;
  /** Only a server whose node runs has one. */
  readonly replica?: Replica | undefined;
  /** Why this node should not get requests; undefined: it is ready. */
  notReady(): string | undefined;
  /** Drains requests, transfers leadership and closes the stores, by `deadline` at the latest. */
  stop(deadline: number): Promise<void>;
  /** Called when the node cannot continue, and the process should exit. */
  onHalt(listener: (reason: string) => void): void;
  /** Called when a server's configuration does not fit its data. It serves nothing, and the process should exit. */
  onMisconfigured?(listener: (reason: string) => void): void;
  /** Applies the changes in `config`, and reloads the certificates. */
  reload(): Promise<void>;
  /** Called when a client asks over HTTP that this node stops. */
  onStopRequest(listener: () => void): void;
}
