import type { HttpServer, NotServingReason } from "../api/http/index.ts";
import type { Context } from "../app/index.ts";
import type { Budget, Clock } from "../base/index.ts";
import type { ForeignCluster } from "../cluster/index.ts";
import type { Config, Finding } from "../config/index.ts";
import type { FilePolls } from "../disk/index.ts";
import type { Logger } from "../telemetry/index.ts";
import type { CertificateFiles } from "./certificates.ts";
import type { ConsulServices } from "./declared-services.ts";
import type { JoinAddresses } from "./join-addresses.ts";
import type { TokensFor } from "./join-tokens.ts";
import type { MemoryGuard } from "./server/memory-guard.ts";

export interface StartOptions {
  readonly config: Config;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly budget: Budget;
  readonly joins: JoinAddresses;
  readonly polls: FilePolls;
  /** The current join tokens. */
  readonly tokens: TokensFor;
  readonly isDev: boolean;
  /** The last lines of the log. */
  readonly recentLines: () => readonly string[];
  /** Reads the settings again. Returns what was not taken over, and why. */
  readonly reloadSettings: () => Promise<string | undefined>;
  readonly isReloadRejected: Context["isReloadRejected"];
  /** What is less secure than it looks. Missing: the findings that follow from the configuration alone. */
  readonly findings?: ((config: Config) => readonly Finding[]) | undefined;
  readonly security: Context["security"];
  /**
   * Whether this is `consul agent`, which behaves as Consul does: a server that has left joins again at its next start, a
   * server accepts an ACL bootstrap from any host, and a client agent has no ACLs if its servers have none.
   */
  readonly isConsulAgent?: boolean | undefined;
  /** Services of Consul's settings files, for a machine that is no server. */
  readonly consulServices?: (() => ConsulServices) | undefined;
}

export interface NodeStart extends StartOptions {
  readonly server: HttpServer;
  readonly files: CertificateFiles;
  readonly memory: MemoryGuard;
  /** The host no longer has the address that this server advertises. */
  readonly hasLostAddress: () => boolean;
  /** Why this process does not trust its own folder. Opening the folder again would not show the fault. */
  readonly distrust: string | undefined;
  /** The folder may be whole nevertheless, which only a new process can find out. */
  readonly mayBeWhole: boolean;
  /** The cluster to which this node belongs instead of that of its folder; undefined: there is none. */
  readonly foreign: ForeignCluster | undefined;
  /** This node turns out to be in another cluster than it should. */
  readonly onForeign: (foreign: ForeignCluster) => void;
  /** The node cannot serve requests for a while. */
  readonly onWaiting: (waiting: NotServingReason) => void;
}
