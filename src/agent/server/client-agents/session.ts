import type { MachineTrouble } from "../../../replica/index.ts";
import type { MessageOf, StreamMessage } from "../../protocol/messages.ts";
import type { RequestReceiver } from "./request-receiver.ts";

export type Fetch = (request: Request) => Response | Promise<Response>;
export type Trouble = Pick<MachineTrouble, "kind" | "text">;

/** The connection of a machine with its server. */
export interface Session {
  readonly name: string;
  /** Follows from the machine's key. */
  readonly id: string;
  /** The process that speaks for the machine. */
  readonly boot: string;
  readonly answering: RequestReceiver;
  readonly send: (message: StreamMessage) => void;
  /** Answers the requests of the machine's clients. Made when the first one comes. */
  fetch: Fetch | undefined;
  /** What the machine said when this server began to speak for it; undefined: the connection is in reserve. */
  hello: MessageOf<"hello"> | undefined;
  /** The machine's copy is up to date, and gets each change. */
  isLive: boolean;
  /** Number of times that the copy had to catch up. */
  catchUps: number;
  /** On the awake clock. */
  heardAt: number;
  /** It said that it comes back within this time; 0: it said nothing. */
  awayMs: number;
  /** The ACL tokens of the services that it has tried to register while its node was not listed. */
  readonly secrets: Set<string>;
  /** What the machine says that it cannot do. */
  trouble: Trouble | undefined;
  /** Why its node is not in the registry; with empty texts: it is there; undefined: nobody knows yet. */
  refusal: Trouble | undefined;
}
