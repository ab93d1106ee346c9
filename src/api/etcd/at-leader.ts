import { ApiError, leadersAnswer } from "../../app/index.ts";
import { frame, GRPC, takeMessages } from "./body.ts";
import type { Call } from "./call.ts";
import { CODE, EtcdError, type Code } from "./errors.ts";
import type { GivenOf, Message, ValueOf } from "./message.ts";
import { decode, encode } from "./protobuf.ts";

interface AskedLeader<QV, QG, RV, RG> {
  /** Below `/v3/`. */
  readonly path: string;
  readonly request: Message<QV, QG>;
  readonly response: Message<RV, RG>;
  readonly given: GivenOf<Message<QV, QG>>;
}

/** Answers here if this server leads. Otherwise it hands the request to the leader: only it knows the renewals of leases. */
export async function atLeader<QV, QG, RV, RG>(
  call: Call,
  { path, request, response, given }: AskedLeader<QV, QG, RV, RG>,
  answer: () => Promise<GivenOf<Message<RV, RG>>>,
): Promise<GivenOf<Message<RV, RG>> | ValueOf<Message<RV, RG>>> {
  const { replica, askLeader } = call.deps;
  return call.retryWithoutLeader(async () => {
    if (replica.leadingTerm() !== undefined || askLeader === undefined) return answer();
    // Whichever way the client speaks, the leader gets the same.
    const sent = new Headers(call.request.headers);
    sent.set("content-type", GRPC);
    const url = new URL(`http://leader/v3/${path}`);
    const handed = {
      request: new Request(url.href, { headers: sent }),
      method: "POST",
      url,
      requestId: call.requestId,
    };
    const theirs = await leadersAnswer(call.deps, handed, frame(encode(request, given))).catch(askAgain);
    const headers = new Headers(theirs.headers.map(([name, value]): [string, string] => [name, value]));
    const code = Number(headers.get("grpc-status") ?? CODE.unimplemented);
    const text = decodeURI(headers.get("grpc-message") ?? "the leader does not know this call: upgrade it");
    if (code !== CODE.ok) throw refusalOf(code, text);
    const [message = new Uint8Array()] = takeMessages(theirs.body).messages;
    return decode(response, message);
  });
}

/** These requests may be done twice: so a leader that died with one of them did nothing. */
function askAgain(cause: unknown): never {
  throw cause instanceof ApiError && cause.code === "outcome_unknown"
    ? new ApiError("no_leader", cause.message)
    : cause;
}

function refusalOf(code: number, text: string): Error {
  // It leads no more.
  if (text === "etcdserver: no leader") return new ApiError("no_leader", text);
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- the leader sends the codes of this program
  return new EtcdError(code as Code, text);
}
