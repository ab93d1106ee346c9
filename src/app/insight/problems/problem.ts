import type { Application } from "../../../acl/index.ts";
import { parseMemberKey, type MemberKey } from "../../../base/index.ts";
import type { Replica } from "../../../replica/index.ts";
import { MANAGEMENT } from "../../caller-token.ts";
import { serverLabel } from "../../cluster/server-names.ts";
import { applicationNameFor, type Reader } from "../../usage/application-name.ts";

export type Status = ReturnType<Replica["status"]>;

/** One occurrence of a problem. */
export interface Finding {
  readonly level: "warning" | "critical";
  /** The ID of the affected server; missing: the whole cluster is affected. */
  readonly server?: string;
  /** Tells apart the findings of one kind and server. */
  readonly instance?: string;
  /** A finding is logged again when its level or its stage changes. */
  readonly stage?: string;
  /** In Unix ms. */
  readonly since?: number | undefined;
  readonly title: string;
  /** The consequence and the remedy. */
  readonly text: string;
  /** Who causes it, as in `orders` `holds 40 of them`. Only `textFor` shows it, as not every reader may see the name. */
  readonly culprit?: { readonly application: Application; readonly predicate: string } | undefined;
  /** A sentence that names tokens. Only `textFor` shows it, to a reader who may list them. */
  readonly tokensText?: string;
  /** A helpful command to run on a server. */
  readonly command?: string | undefined;
  /** The check of this server's `/health` that reports the finding; missing: none does. */
  readonly health?: readonly [check: string, status: "warn" | "fail"] | undefined;
}

/** How a problem is reported. */
export interface ProblemType {
  /** Programs read it in the status and in the metrics. */
  readonly kind: string;
  /**
   * Whom a finding is about. `cluster`: all servers, and each can find it. `member`: one server, and the leader can find
   * it. `self`: only the server that finds it can, so it announces the finding to the others.
   */
  readonly concerns: "cluster" | "member" | "self";
  /** A finding that ends sooner is neither logged, counted nor announced. */
  readonly delayMs?: number;
  /** The status reports it in its headline, so it gets no item. */
  readonly isHeadline?: true;
  /** It takes a voter out of the quorum. */
  readonly costsVoter?: true;
  /** The code that detects it logs it, with details that only that code has. */
  readonly hasOwnLog?: true;
}

/** An entry of the table of problems. */
export interface ProblemEntry<Context> extends ProblemType {
  /** Runs twice a second, so it reads only memory. */
  readonly find: (context: Context, status: Status) => Iterable<Finding>;
}

export interface Problem extends Finding {
  readonly type: ProblemType;
}

const NAME_LENGTH_MAX = 200;

/** The text with its culprit or tokens, for a reader with `cluster:read`. The log and the other servers count as none. */
export function textFor({ text, culprit, tokensText }: Finding, reader?: Reader): string {
  if (tokensText !== undefined && reader?.may(MANAGEMENT) === true) return `${tokensText} ${text}`;
  if (culprit === undefined) return text;
  const name = applicationNameFor(culprit.application, reader).slice(0, NAME_LENGTH_MAX);
  return `The application ${JSON.stringify(name)} ${culprit.predicate}. ${text}`;
}

/** A member's ID, and its name for messages. By default the member is this server. */
export function memberNames(
  { core, self }: Status,
  key: MemberKey = self,
): { readonly server: string; readonly label: string } {
  const server = parseMemberKey(key).id;
  return { server, label: serverLabel(core.membership, server) };
}
