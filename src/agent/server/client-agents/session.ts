import type { MachineTrouble, ServiceProblem } from "../../../replica/index.ts";
import type { MessageOf, StreamMessage } from "../../protocol/messages.ts";
import type { RequestReceiver } from "./request-receiver.ts";

export type Fetch = (request: Request) => Response | Promise<Response>;
export type Problem = Pick<MachineTrouble, "kind" | "text">;

/** A client agent's connection to this server. */
export interface Session {
  readonly name: string;
  /** Derived from the machine's key. */
  readonly id: string;
  /** The boot ID of the agent's process. */
  readonly boot: string;
  readonly requests: RequestReceiver;
  readonly send: (message: StreamMessage) => void;
  /** Handles the requests of the agent's clients. Created for the first one. */
  fetch: Fetch | undefined;
  /** What the agent sent when it made this its active connection; undefined: it is a standby connection. */
  hello: MessageOf<"hello"> | undefined;
  /** The agent's cache is up to date, and gets each change. */
  isLive: boolean;
  /** The number of times that its cache had to catch up. */
  catchUps: number;
  /** The index of the last log point that a pong had; undefined: the agent gets none, as its claim is not decided. */
  pointIndex: number | undefined;
  /** On the awake clock. */
  heardAt: number;
  /** It announced a restart within this time; 0: it did not. */
  awayMs: number;
  /** The ACL tokens of the services that it has tried to register while its node was not listed. */
  readonly secrets: Set<string>;
  /** The problems that the agent reports. */
  problems: readonly Problem[];
  /** Those of its single services. Missing: it has not reported yet. */
  serviceProblems?: readonly ServiceProblem[] | undefined;
  /** Why its node is not in the catalog; with empty texts: it is; undefined: not known yet. */
  refusal: Problem | undefined;
}
